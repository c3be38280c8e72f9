// What the console learns from the gate: how to sign in, and what its token may do.
#pragma once

#include <string>

#include "net/access/issuer.h"
#include "net/access/tokens.h"

namespace perdure::net {

// GET /console/session
std::string session_json(const TokenHolder& holder);
// GET /console/sign-in, which needs no token. `issuer` may be null.
std::string sign_in_json(bool has_tokens_file, const Issuer* issuer);
// What the console's content security policy must add to reach the issuer; "" for nothing.
std::string sign_in_policy(const Issuer& issuer);

}  // namespace perdure::net
