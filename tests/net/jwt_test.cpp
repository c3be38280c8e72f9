// Checks a JWT and its claims without real signatures. tests/e2e/oidc.test.ts has a real issuer.
#include "net/access/jwt.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "engine/wire/base64.h"
#include "engine/wire/ids.h"
#include "net/access/claim_rules.h"

namespace perdure::net::jwt_test {
namespace {

using nlohmann::json;
constexpr std::int64_t now_seconds = 1'800'000'000;

json rsa_key(std::size_t bytes) {
  return {
      {"kty", "RSA"}, {"kid", "k"}, {"n", wire::base64url(std::string(bytes, 'n'))}, {"e", "AQAB"}};
}

Result<std::vector<SigningKey>> keys_of(const json& key) {
  return parse_key_set(json{{"keys", json::array({key})}}.dump());
}

// Returns "" if a token with these changes is accepted.
std::string refusal(const json& changed_claims, const json& changed_header = json::object(),
                    const json& key = rsa_key(256)) {
  json header{{"alg", "RS256"}, {"kid", "k"}};
  json claims{{"iss", "https://issuer"}, {"aud", "perdure"}, {"exp", now_seconds + 60}};
  header.merge_patch(changed_header);
  claims.merge_patch(changed_claims);
  const std::string token = wire::base64url(header.dump()) + "." + wire::base64url(claims.dump()) +
                            "." + wire::base64url(std::string(256, 's'));
  const Result<json> checked =
      check_jwt(token, {.issuer = "https://issuer/",
                        .audiences = {"perdure"},
                        .keys = keys_of(key).value(),
                        .verify_signature = [](std::string_view, std::string_view) { return true; },
                        .now = WallTime(std::chrono::seconds(now_seconds))});
  return checked ? "" : checked.error().detail;
}

TEST(Jwt, TheClocksMayDifferByThirtySeconds) {
  EXPECT_EQ(refusal({{"exp", now_seconds - 29}, {"nbf", now_seconds + 30}}), "");
  EXPECT_TRUE(refusal({{"exp", now_seconds - 30}}).contains("expired"));
  EXPECT_TRUE(refusal({{"nbf", now_seconds + 31}}).contains("not valid yet"));
  EXPECT_EQ(refusal({{"exp", 1e300}}), "");
  EXPECT_TRUE(refusal({{"exp", "never"}}).contains("no expiry"));
}

TEST(Jwt, TheAudienceIsAStringOrAList) {
  EXPECT_EQ(refusal({{"aud", json::array({"other", 1, "perdure"})}}), "");
  for (const json& audience : {json(), json("perdure2"), json::array(), json{{"a", "perdure"}}})
    EXPECT_TRUE(refusal({{"aud", audience}}).contains("audience")) << audience;
}

TEST(Jwt, TheAlgorithmMustSuitTheKey) {
  const json none = json::object();
  EXPECT_EQ(refusal(none, {{"alg", "PS512"}, {"kid", nullptr}}), "");
  EXPECT_TRUE(refusal(none, {{"alg", "ES256"}}).contains("none of the issuer's keys"));
  json bound = rsa_key(256);
  bound["alg"] = "PS256";
  EXPECT_TRUE(refusal(none, none, bound).contains("none of the issuer's keys"));
  EXPECT_TRUE(refusal(none, {{"crit", json::array({"b64"})}}).contains("extension"));
}

TEST(KeySet, LeavesOutWeakSecretAndEncryptionKeys) {
  json for_encryption = rsa_key(256);
  for_encryption["use"] = "enc";
  for (const json& key :
       {rsa_key(255), for_encryption, json{{"kty", "oct"}, {"k", "AAAA"}}, json(7)})
    EXPECT_FALSE(keys_of(key)) << key;
}

std::string roles_for(std::string_view rules, std::string_view claims) {
  return ClaimRules::parse(rules).value().permissions_for(json::parse(claims)).text();
}

TEST(ClaimRules, GrantTheRolesOfEveryLineThatMatches) {
  EXPECT_EQ(roles_for("groups=a invoke:A\ngroups = 'b c' invoke:B, observe:B # x\ngroups=d admin",
                      R"({"groups": ["a", "b c", "dd"]})"),
            "invoke:A invoke:B observe:B");
  EXPECT_EQ(roles_for("a.b=true invoke", R"({"a": {"b": true}})"), "invoke:*");
  EXPECT_EQ(roles_for("https://x.test/role=7 invoke", R"({"https://x.test/role": 7})"), "invoke:*");
  EXPECT_EQ(roles_for("email=*@X.test invoke", R"({"email": "A@x.TEST"})"), "invoke:*");
  EXPECT_EQ(roles_for("scope=call invoke", R"({"scope": "openid call"})"), "invoke:*");
}

TEST(ClaimRules, GrantNothingForAClaimThatOnlyLooksAlike) {
  EXPECT_EQ(roles_for("name=call invoke", R"({"name": "please call"})"), "");
  EXPECT_EQ(roles_for("groups=ops invoke", R"({"groups": "*"})"), "");
  EXPECT_EQ(roles_for("groups=* invoke", R"({"groups": {"a": "b"}})"), "");
  EXPECT_EQ(roles_for("email=*@x invoke", R"({"email": "a@x", "email_verified": false})"), "");
}

TEST(ClaimRules, ABadLineIsRefusedWithItsNumber) {
  for (const std::string line : {"groups ops admin", "groups=ops", "groups='ops admin", "=a admin",
                                 "a=b root", "a=b read:", "a=b read:Orders/get"}) {
    const Result<ClaimRules> rules = ClaimRules::parse("# comment\n" + line);
    ASSERT_FALSE(rules) << line;
    EXPECT_TRUE(rules.error().detail.starts_with("line 2: ")) << line;
  }
}

}  // namespace
}  // namespace perdure::net::jwt_test
