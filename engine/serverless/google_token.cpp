#include "engine/serverless/google_token.h"

#include <nlohmann/json.hpp>

#include "engine/base/match.h"
#include "engine/serverless/encoding.h"
#include "engine/serverless/token_client.h"
#include "engine/wire/base64.h"
#include "engine/wire/ids.h"
#include "engine/wire/json.h"
#include "engine/wire/time_text.h"

namespace perdure::serverless {
namespace {

constexpr std::chrono::seconds assertion_lifetime = std::chrono::hours(1);
constexpr const char* cloud_platform_scope = "https://www.googleapis.com/auth/cloud-platform";
constexpr const char* grant_advice = "check the credentials file and this machine's clock";

std::string json_string(std::string_view text) {
  std::string out;
  wire::append_json(out, text);
  return out;
}

class TokenFetch {
 public:
  TokenFetch(const s3::Context& context, const GoogleSetup& setup, Instant deadline)
      : context_(context), setup_(setup), client_(context, deadline) {}

  Result<std::string> own_id_token(const std::string& audience) const {
    return match(
        setup_.source,
        [&](const ServiceAccountKey& key) -> Result<std::string> {
          TRY(body, exchange_assertion(key, "target_audience", audience));
          return checked_token(text_member(parse_object(body), "id_token"), key.token_url);
        },
        [](const ExternalAccount&) -> Result<std::string> {
          return fail(Code::invalid,
                      "an external account cannot issue ID tokens; register the deployment with "
                      "'impersonate_service_account'");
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
    TRY(lease, access_token(cloud_platform_scope));
    const std::string& access = lease.credentials.secret;
    io::Request request = {
        .method = "POST",
        .target = setup_.iam.path + "/v1/projects/-/serviceAccounts/" + s3::uri_encode(account) +
                  ":generateIdToken",
        .headers = {{"authorization", "Bearer " + access}, {"content-type", "application/json"}}};
    TRY(body,
        client_.ask(setup_.iam, std::move(request),
                    R"({"includeEmail":true,"audience":)" + json_string(audience) + "}", {access},
                    "check that the server has the role roles/iam.serviceAccountOpenIdTokenCreator "
                    "on " +
                        account));
    return checked_token(text_member(parse_object(body), "token"), setup_.iam);
  }

  Result<s3::Lease> access_token(const std::string& scope) const {
    return match(
        setup_.source,
        [&](const ServiceAccountKey& key) -> Result<s3::Lease> {
          TRY(body, exchange_assertion(key, "scope", scope));
          return client_.access_lease(body, key.token_url);
        },
        [&](const UserCredentials& user) -> Result<s3::Lease> {
          TRY(body, client_.post_form(user.token_url,
                                      {{"grant_type", "refresh_token"},
                                       {"client_id", user.client_id},
                                       {"client_secret", user.client_secret},
                                       {"refresh_token", user.refresh_token}},
                                      {user.client_secret, user.refresh_token}, grant_advice));
          return client_.access_lease(body, user.token_url);
        },
        [&](const ExternalAccount& account) { return federated_token(account, scope); },
        [&](const MetadataServer& server) -> Result<s3::Lease> {
          TRY(body, ask_metadata(server, "token"));
          return client_.access_lease(body, server.url);
        });
  }

 private:
  Result<std::string> subject_token(const ExternalAccount& account) const {
    std::string text = account.subject;
    if (const auto& url = account.subject_url) {
      TRY(body, client_.ask(*url,
                            {.method = "GET",
                             .target = url->path.empty() ? "/" : url->path,
                             .headers = account.subject_headers},
                            "", {}, "check 'credential_source' in the credentials file"));
      text = std::move(body);
    }
    if (!account.subject_field.empty()) {
      text = text_member(parse_object(text), account.subject_field.c_str());
    }
    text.resize(text.find_last_not_of(" \r\n") + 1);
    if (!text.empty()) return text;
    return fail(Code::invalid, "the external account's 'credential_source' has no token");
  }

  // The token exchange of RFC 8693, as Google's AIP-4117 applies it.
  Result<s3::Lease> federated_token(const ExternalAccount& account,
                                    const std::string& scope) const {
    TRY(subject, subject_token(account));
    s3::Query form = {{"grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"},
                      {"requested_token_type", "urn:ietf:params:oauth:token-type:access_token"},
                      {"audience", account.audience},
                      {"scope", account.impersonation_url ? cloud_platform_scope : scope},
                      {"subject_token_type", account.subject_token_type},
                      {"subject_token", subject}};
    if (!account.user_project.empty()) {
      form["options"] = R"({"userProject":)" + json_string(account.user_project) + "}";
    }
    TRY(exchanged, client_.post_form(account.token_url, form, {subject},
                                     "check that the identity pool's provider trusts the token"));
    TRY(federated, client_.access_lease(exchanged, account.token_url));
    if (!account.impersonation_url) return federated;

    const s3::Endpoint& url = *account.impersonation_url;
    const std::string& access = federated.credentials.secret;
    TRY(body, client_.ask(url,
                          {.method = "POST",
                           .target = url.path,
                           .headers = {{"authorization", "Bearer " + access},
                                       {"content-type", "application/json"}}},
                          R"({"scope":[)" + json_string(scope) + R"(],"lifetime":")" +
                              std::to_string(account.lifetime.count()) + R"(s"})",
                          {access},
                          "check that the external identity has the role "
                          "roles/iam.workloadIdentityUser on the service account"));
    const nlohmann::json reply = parse_object(body);
    TRY(token, checked_token(text_member(reply, "accessToken"), url));
    return s3::Lease{.credentials = {.secret = std::move(token)},
                     .expires = wire::instant_from_text(text_member(reply, "expireTime"))
                                    .value_or(context_.clock.wall() + account.lifetime)};
  }

  // The JWT bearer grant of RFC 7523.
  Result<std::string> exchange_assertion(const ServiceAccountKey& key, std::string_view claim,
                                         std::string_view value) const {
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
    return client_.post_form(key.token_url,
                             {{"grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"},
                              {"assertion", content + "." + proof}},
                             {proof}, grant_advice);
  }

  Result<std::string> ask_metadata(const MetadataServer& server, const std::string& what) const {
    return client_.ask(
        server.url,
        {.method = "GET",
         .target = "/computeMetadata/v1/instance/service-accounts/default/" + what,
         .headers = {{"metadata-flavor", "Google"}}},
        "", {}, "attach a service account to this machine, or set GOOGLE_APPLICATION_CREDENTIALS");
  }

  const s3::Context& context_;
  const GoogleSetup& setup_;
  const TokenClient client_;
};

}  // namespace

Result<s3::Lease> fetch_id_token(const s3::Context& context, const GoogleSetup& setup,
                                 const std::string& audience, const std::string& impersonated,
                                 Instant deadline) {
  const TokenFetch fetch(context, setup, deadline);
  TRY(token, impersonated.empty() ? fetch.own_id_token(audience)
                                  : fetch.impersonated_id_token(audience, impersonated));
  TRY(expiry, expiry_of_jwt(token));
  return s3::Lease{.credentials = {.secret = std::move(token)}, .expires = expiry};
}

Result<s3::Lease> fetch_access_token(const s3::Context& context, const GoogleSetup& setup,
                                     const std::string& scope, Instant deadline) {
  return TokenFetch(context, setup, deadline).access_token(scope);
}

}  // namespace perdure::serverless
