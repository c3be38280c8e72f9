// Requests to the issuers of bearer tokens: OAuth 2.0 token endpoints and metadata servers.
//
// Errors: invalid, if the issuer refuses; failed, if it may work later; cancelled. An error names
// the issuer's host, and contains neither a token nor any of the caller's `secrets`.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/s3/credentials.h"

namespace perdure::serverless {

class TokenClient {
 public:
  using Secrets = std::initializer_list<std::string_view>;

  // HTTP 429 and 5xx may pass, and so may the `transient_statuses`.
  TokenClient(const s3::Context& context, Instant deadline,
              std::vector<int> transient_statuses = {})
      : context_(context),
        deadline_(deadline),
        transient_statuses_(std::move(transient_statuses)) {}

  // Both return the body of a successful response. `advice` ends an error.
  Result<std::string> ask(const s3::Endpoint& issuer, io::Request request, std::string_view body,
                          Secrets secrets, const std::string& advice) const;
  Result<std::string> post_form(const s3::Endpoint& url, const s3::Query& form, Secrets secrets,
                                const std::string& advice, io::Headers headers = {}) const;

  // Reads a response with an `access_token`, which becomes the lease's `secret`.
  Result<s3::Lease> access_lease(std::string_view body, const s3::Endpoint& issuer) const;

 private:
  const s3::Context& context_;
  const Instant deadline_;
  const std::vector<int> transient_statuses_;
};

// Returns `token` if it can be the value of a header.
Result<std::string> checked_token(std::string token, const s3::Endpoint& issuer);
// Does not verify the token.
Result<WallTime> expiry_of_jwt(std::string_view token);

}  // namespace perdure::serverless
