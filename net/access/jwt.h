// Checks a JSON Web Token (RFC 7519) against an issuer's keys, as RFC 8725 advises. It does no I/O.
#pragma once

#include <chrono>
#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/base/time.h"

namespace perdure::net {

inline constexpr std::size_t jwt_bytes_max = 16 << 10;
inline constexpr std::chrono::seconds jwt_clock_leeway{30};

// Whether the public key, a JWK, has signed the token. net/jose implements it.
using VerifySignature = bool (*)(std::string_view key, std::string_view token);

struct SigningKey {
  std::string id;         // may be empty
  std::string algorithm;  // empty: any that suits its type
  std::string type;       // "RSA", or the curve
  std::size_t signature_bytes = 0;
  std::string jwk;  // only the public members
};

// Reads a JWK set, and leaves out the keys that cannot check a token here. Error: invalid, also if
// that leaves none.
Result<std::vector<SigningKey>> parse_key_set(std::string_view json);

struct JwtExpectations {
  std::string_view issuer;
  const std::vector<std::string>& audiences;  // The token must have one of them.
  const std::vector<SigningKey>& keys;
  VerifySignature verify_signature;
  WallTime now;
};

inline bool has_form_of_jwt(std::string_view token) {
  const std::size_t dot = token.find('.');
  return dot != std::string_view::npos && token.find('.', dot + 1) != std::string_view::npos;
}

// Issuers differ in whether their name ends with a slash.
bool is_same_issuer(std::string_view one, std::string_view other);

// Returns the claims. Errors: not_found, if it may have been signed by a key that is not in the
// set; otherwise invalid. An error says what is wrong, and contains no part of the token.
Result<nlohmann::json> check_jwt(std::string_view token, const JwtExpectations& expected);
// Until when check_jwt() accepts the token that has given these claims.
WallTime accepted_until(const nlohmann::json& claims);

}  // namespace perdure::net
