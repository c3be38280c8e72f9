#include "engine/serverless/google_token.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "engine/base/match.h"
#include "engine/s3/round_trip.h"
#include "engine/serverless/encoding.h"
#include "engine/wire/ids.h"
#include "engine/wire/json.h"

namespace perdure::serverless {
namespace {

constexpr std::size_t token_reply_bytes_max = 64 * 1024;
constexpr std::size_t token_bytes_max = 16 * 1024;
constexpr Duration token_stall = std::chrono::seconds(5);
constexpr std::chrono::seconds assertion_lifetime = std::chrono::hours(1);
constexpr std::uint64_t expiry_seconds_max = std::uint64_t{1} << 32;
constexpr const char* cloud_platform_scope = "https://www.googleapis.com/auth/cloud-platform";

// A token becomes the value of a header.
Result<std::string> checked_token(std::string token, const s3::Endpoint& issuer) {
  const auto visible = [](char c) { return c > ' ' && c <= '~'; };
  if (token.empty() || token.size() > token_bytes_max || !std::ranges::all_of(token, visible)) {
    return fail(Code::failed, issuer.authority + " returned no valid token");
  }
  return token;
}

std::string json_string(std::string_view text) {
  std::string out;
  wire::append_json(out, text);
  return out;
}

class TokenFetch {
 public:
  TokenFetch(const s3::Context& context, const GoogleSetup& setup, Instant deadline)
      : context_(context), setup_(setup), deadline_(deadline) {}

  Result<std::string> own_id_token(const std::string& audience) const {
    return match(
        setup_.source,
        [&](const ServiceAccountKey& key) {
          return exchange_assertion(key, "target_audience", audience, "id_token");
        },
        [](const UserCredentials&) -> Result<std::string> {
          return fail(Code::invalid,
                      "a user's credentials cannot issue ID tokens; register the deployment with "
                      "'impersonate_service_account'");
        },
        [&](const MetadataServer& server) -> Result<std::string> {
          TRY(body, ask_metadata(server, "identity?" + s3::encode_query({{"audience", audience},
                                                                         {"format", "full"}})));
          body.resize(body.find_last_not_of(" \r\n") + 1);
          return checked_token(std::move(body), server.url);
        });
  }

  Result<std::string> impersonated_id_token(const std::string& audience,
                                            const std::string& account) const {
    TRY(access, access_token());
    io::Request request = {
        .method = "POST",
        .target = setup_.iam.path + "/v1/projects/-/serviceAccounts/" + s3::uri_encode(account) +
                  ":generateIdToken",
        .headers = {{"authorization", "Bearer " + access}, {"content-type", "application/json"}}};
    TRY(body, ask(setup_.iam, std::move(request),
                  R"({"includeEmail":true,"audience":)" + json_string(audience) + "}", {access},
                  "check that the server has the role roles/iam.serviceAccountOpenIdTokenCreator "
                  "on " +
                      account));
    return checked_token(text_member(parse_object(body), "token"), setup_.iam);
  }

 private:
  using Secrets = std::initializer_list<std::string_view>;

  Result<std::string> access_token() const {
    return match(
        setup_.source,
        [&](const ServiceAccountKey& key) {
          return exchange_assertion(key, "scope", cloud_platform_scope, "access_token");
        },
        [&](const UserCredentials& user) {
          return grant(user.token_url,
                       {{"grant_type", "refresh_token"},
                        {"client_id", user.client_id},
                        {"client_secret", user.client_secret},
                        {"refresh_token", user.refresh_token}},
                       {user.client_secret, user.refresh_token}, "access_token");
        },
        [&](const MetadataServer& server) -> Result<std::string> {
          TRY(body, ask_metadata(server, "token"));
          return checked_token(text_member(parse_object(body), "access_token"), server.url);
        });
  }

  // The JWT bearer grant of RFC 7523.
  Result<std::string> exchange_assertion(const ServiceAccountKey& key, std::string_view claim,
                                         std::string_view value, const char* wanted) const {
    const auto now =
        std::chrono::floor<std::chrono::seconds>(context_.clock.wall()).time_since_epoch();
    const std::string header =
        R"({"alg":"RS256","typ":"JWT","kid":)" + json_string(key.key_id) + "}";
    const std::string claims = R"({"iss":)" + json_string(key.email) + R"(,"aud":)" +
                               json_string(key.token_url.text()) + R"(,"iat":)" +
                               std::to_string(now.count()) + R"(,"exp":)" +
                               std::to_string((now + assertion_lifetime).count()) + "," +
                               json_string(claim) + ":" + json_string(value) + "}";
    const std::string content = wire::base64url(header) + "." + wire::base64url(claims);
    TRY(signature, key.sign(content));
    const std::string proof = wire::base64url(signature);
    return grant(key.token_url,
                 {{"grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"},
                  {"assertion", content + "." + proof}},
                 {proof}, wanted);
  }

  Result<std::string> grant(const s3::Endpoint& url, const s3::Query& form, Secrets secrets,
                            const char* wanted) const {
    TRY(body, ask(url,
                  {.method = "POST",
                   .target = url.path.empty() ? "/" : url.path,
                   .headers = {{"content-type", "application/x-www-form-urlencoded"}}},
                  s3::encode_query(form), secrets,
                  "check the credentials file and this machine's clock"));
    return checked_token(text_member(parse_object(body), wanted), url);
  }

  Result<std::string> ask_metadata(const MetadataServer& server, const std::string& what) const {
    return ask(server.url,
               {.method = "GET",
                .target = "/computeMetadata/v1/instance/service-accounts/default/" + what,
                .headers = {{"metadata-flavor", "Google"}}},
               "", {},
               "attach a service account to this machine, or set GOOGLE_APPLICATION_CREDENTIALS");
  }

  // Returns the body of a successful response.
  Result<std::string> ask(const s3::Endpoint& issuer, io::Request request, std::string_view body,
                          Secrets secrets, const std::string& advice) const {
    Result<s3::Reply> reply = s3::round_trip(context_, issuer, std::move(request), body,
                                             {deadline_, token_stall, token_reply_bytes_max});
    if (!reply && reply.error().code == Code::cancelled) return std::unexpected(reply.error());
    if (!reply) {
      return fail(Code::failed, "no response from " + issuer.authority + ": " +
                                    reply.error().detail + "; " + advice);
    }
    if (reply->succeeded()) return std::move(reply->body);
    nlohmann::json refusal = parse_object(reply->body);
    std::string said = text_member(refusal["error"], "message");
    if (said.empty()) said = text_member(refusal, "error_description");
    if (said.empty()) said = text_member(refusal, "error");
    const bool transient = reply->status >= 500 || reply->status == 429;
    return fail(transient ? Code::failed : Code::invalid,
                issuer.authority + " returned HTTP " + std::to_string(reply->status) +
                    (said.empty() ? "" : ": " + s3::printable(said, secrets)) +
                    (transient ? "" : "; " + advice));
  }

  const s3::Context& context_;
  const GoogleSetup& setup_;
  const Instant deadline_;
};

Result<WallTime> expiry_of(std::string_view token) {
  const std::size_t first = token.find('.'), last = token.rfind('.');
  const Result<std::string> text =
      decode_base64(first < last ? token.substr(first + 1, last - first - 1) : "");
  nlohmann::json claims = parse_object(text.value_or(""));
  const nlohmann::json& expiry = claims["exp"];
  if (!expiry.is_number_unsigned() || expiry.get<std::uint64_t>() > expiry_seconds_max) {
    return fail(Code::failed, "the issuer's token is not a JWT with an expiry");
  }
  return WallTime(std::chrono::seconds(expiry.get<std::int64_t>()));
}

}  // namespace

Result<s3::Lease> fetch_id_token(const s3::Context& context, const GoogleSetup& setup,
                                 const std::string& audience, const std::string& impersonated,
                                 Instant deadline) {
  const TokenFetch fetch(context, setup, deadline);
  TRY(token, impersonated.empty() ? fetch.own_id_token(audience)
                                  : fetch.impersonated_id_token(audience, impersonated));
  TRY(expiry, expiry_of(token));
  return s3::Lease{.credentials = {.secret = std::move(token)}, .expires = expiry};
}

}  // namespace perdure::serverless
