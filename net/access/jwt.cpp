#include "net/access/jwt.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <optional>

#include "engine/wire/base64.h"
#include "engine/wire/ids.h"
#include "engine/wire/json.h"
#include "engine/wire/time_text.h"

namespace perdure::net {
namespace {

constexpr std::size_t signing_keys_max = 100;
constexpr std::size_t rsa_bytes_min = 256, rsa_bytes_max = 1024;
constexpr int jwt_levels_max = 16;

struct JwtAlgorithm {
  std::string_view name, key_type;
  std::size_t coordinate_bytes = 0;  // of a curve
};

// Only these. "none" has no signature, and HS256 would take a public key for a shared secret.
constexpr auto jwt_algorithms = std::to_array<JwtAlgorithm>({{"RS256", "RSA"},
                                                             {"RS384", "RSA"},
                                                             {"RS512", "RSA"},
                                                             {"PS256", "RSA"},
                                                             {"PS384", "RSA"},
                                                             {"PS512", "RSA"},
                                                             {"ES256", "P-256", 32},
                                                             {"ES384", "P-384", 48},
                                                             {"ES512", "P-521", 66}});

std::string string_member(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

std::string bytes_member(const nlohmann::json& object, const char* name) {
  const std::string text = string_member(object, name);
  return wire::base64url_decode(text.substr(0, text.find('='))).value_or("");
}

std::optional<SigningKey> signing_key_of(const nlohmann::json& jwk) {
  const std::string use = string_member(jwk, "use"), family = string_member(jwk, "kty");
  if (!use.empty() && use != "sig") return std::nullopt;
  SigningKey key{.id = string_member(jwk, "kid"), .algorithm = string_member(jwk, "alg")};
  nlohmann::json members{{"kty", family}};
  if (family == "RSA") {
    std::string modulus = bytes_member(jwk, "n");
    modulus.erase(0, modulus.find_first_not_of('\0'));
    const std::string exponent = bytes_member(jwk, "e");
    if (modulus.size() < rsa_bytes_min || modulus.size() > rsa_bytes_max || exponent.empty())
      return std::nullopt;
    key.type = family;
    key.signature_bytes = modulus.size();
    members.update({{"n", wire::base64url(modulus)}, {"e", wire::base64url(exponent)}});
  } else {
    key.type = string_member(jwk, "crv");
    const auto* const curve = std::ranges::find(jwt_algorithms, key.type, &JwtAlgorithm::key_type);
    const std::string x = bytes_member(jwk, "x"), y = bytes_member(jwk, "y");
    if (family != "EC" || curve == jwt_algorithms.end() || x.empty() ||
        x.size() != curve->coordinate_bytes || y.size() != x.size())
      return std::nullopt;
    key.signature_bytes = 2 * x.size();
    members.update({{"crv", key.type}, {"x", wire::base64url(x)}, {"y", wire::base64url(y)}});
  }
  key.jwk = members.dump();
  return key;
}

Result<nlohmann::json> object_in_jwt(std::string_view part, const std::string& name) {
  const Result<std::string> text = wire::base64url_decode(part);
  auto json = wire::json_from_text<nlohmann::json>(text.value_or(""), jwt_levels_max);
  if (json && json->is_object()) return json;
  return fail(Code::invalid, "its " + name + " is not a JSON object in base64url");
}

Result<const JwtAlgorithm*> algorithm_in(const nlohmann::json& header) {
  const auto* const algorithm =
      std::ranges::find(jwt_algorithms, string_member(header, "alg"), &JwtAlgorithm::name);
  if (algorithm == jwt_algorithms.end())
    return fail(Code::invalid,
                "its algorithm is not one of RS256, PS256, ES256 and their longer forms");
  if (header.contains("crit")) return fail(Code::invalid, "it requires an extension ('crit')");
  // The issuer signs other kinds too, such as logout tokens.
  std::string type = string_member(header, "typ");
  std::ranges::transform(type, type.begin(), [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c | ' ') : c;
  });
  if (type.starts_with("application/")) type.erase(0, type.find('/') + 1);
  if (type.ends_with("+jwt") && type != "at+jwt")
    return fail(Code::invalid, "its type is neither an access token nor an ID token");
  return algorithm;
}

std::optional<WallTime> time_claim(const nlohmann::json& claims, const char* name) {
  constexpr double seconds_max = 253'402'300'000;  // in the year 9999
  const auto found = claims.find(name);
  if (found == claims.end() || !found->is_number()) return std::nullopt;
  return WallTime(std::chrono::seconds(
      static_cast<std::int64_t>(std::clamp(found->get<double>(), 0.0, seconds_max))));
}

Result<void> check_claims(const nlohmann::json& claims, const JwtExpectations& expected) {
  if (!is_same_issuer(string_member(claims, "iss"), expected.issuer))
    return fail(Code::invalid, "its issuer is not " + std::string(expected.issuer));
  const nlohmann::json audiences = claims.value("aud", nlohmann::json());
  const auto is_ours = [&](const nlohmann::json& audience) {
    return audience.is_string() &&
           std::ranges::count(expected.audiences, audience.get_ref<const std::string&>()) > 0;
  };
  if (audiences.is_object() || std::none_of(audiences.begin(), audiences.end(), is_ours))
    return fail(Code::invalid, "its audience is not '" + expected.audiences.front() + "'");
  const std::optional<WallTime> expiry = time_claim(claims, "exp");
  if (!expiry) return fail(Code::invalid, "it has no expiry time");
  if (expected.now >= accepted_until(claims))
    return fail(Code::invalid, "it expired at " + wire::instant_text(*expiry, 0, "Z"));
  const std::optional<WallTime> start = time_claim(claims, "nbf");
  if (claims.contains("nbf") && (!start || expected.now + jwt_clock_leeway < *start))
    return fail(Code::invalid,
                "it is not valid yet; check the clocks of the issuer and the server");
  return {};
}

}  // namespace

Result<std::vector<SigningKey>> parse_key_set(std::string_view json) {
  const auto set = wire::json_from_text<nlohmann::json>(json, jwt_levels_max);
  if (!set || !set->contains("keys") || !set->at("keys").is_array())
    return fail(Code::invalid, "it is not a JSON Web Key Set");
  std::vector<SigningKey> keys;
  for (const nlohmann::json& jwk : set->at("keys")) {
    if (std::optional<SigningKey> key = signing_key_of(jwk)) keys.push_back(*std::move(key));
  }
  if (keys.size() > signing_keys_max)
    return fail(Code::invalid, "it has more than " + std::to_string(signing_keys_max) + " keys");
  if (keys.empty()) {
    return fail(Code::invalid,
                "it has no signing key for RSA with 2,048 to 8,192 bits, P-256, P-384 or P-521");
  }
  return keys;
}

bool is_same_issuer(std::string_view one, std::string_view other) {
  if (one.ends_with('/')) one.remove_suffix(1);
  if (other.ends_with('/')) other.remove_suffix(1);
  return one == other;
}

WallTime accepted_until(const nlohmann::json& claims) {
  return time_claim(claims, "exp").value_or(WallTime()) + jwt_clock_leeway;
}

// The signature comes last, so that a token that is refused anyway causes no request for keys.
Result<nlohmann::json> check_jwt(std::string_view token, const JwtExpectations& expected) {
  if (token.size() > jwt_bytes_max)
    return fail(Code::invalid, "it is longer than " + std::to_string(jwt_bytes_max) + " bytes");
  if (std::ranges::count(token, '.') != 2)
    return fail(Code::invalid, "it does not have the three parts of a signed JWT");
  const std::size_t first = token.find('.'), last = token.rfind('.');
  TRY(header, object_in_jwt(token.substr(0, first), "header"));
  TRY(claims, object_in_jwt(token.substr(first + 1, last - first - 1), "payload"));
  TRY(algorithm, algorithm_in(header));
  TRY_VOID(check_claims(claims, expected));
  const std::string signature = wire::base64url_decode(token.substr(last + 1)).value_or("");
  const std::string key_id = string_member(header, "kid");
  for (const SigningKey& key : expected.keys) {
    const bool suits = (key_id.empty() || key.id == key_id) && key.type == algorithm->key_type &&
                       (key.algorithm.empty() || key.algorithm == algorithm->name) &&
                       key.signature_bytes == signature.size();
    if (suits && expected.verify_signature(key.jwk, token)) return std::move(claims);
  }
  return fail(Code::not_found, "none of the issuer's keys has signed it");
}

}  // namespace perdure::net
