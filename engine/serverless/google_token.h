// Obtains Google's tokens: ID tokens, with which Cloud Run and similar services admit a caller, and
// access tokens for Google's own APIs.
//
//     service account key ──► OAuth token endpoint ──┬──► ID token
//     metadata server ───────────────────────────────┤
//     external account ─────► token exchange ────────┤
//     user credentials ─────► OAuth token endpoint ──┴──► access token ──► IAM ──► ID token
//
// The lower path impersonates another service account. No error contains a token or a key.
#pragma once

#include <string>

#include "engine/s3/credentials.h"
#include "engine/serverless/environment.h"

namespace perdure::serverless {

// The token is the lease's `secret`. `impersonated` may be empty. Errors: invalid, if the issuer
// refuses; failed, if it may work later; cancelled.
Result<s3::Lease> fetch_id_token(const s3::Context& context, const GoogleSetup& setup,
                                 const std::string& audience, const std::string& impersonated,
                                 Instant deadline);

// The same for an access token. A user and a metadata server keep the scopes that they were given.
Result<s3::Lease> fetch_access_token(const s3::Context& context, const GoogleSetup& setup,
                                     const std::string& scope, Instant deadline);

}  // namespace perdure::serverless
