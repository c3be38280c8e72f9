#include "net/kafka/oauth.h"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

#include "engine/base/match.h"
#include "engine/serverless/encoding.h"
#include "engine/serverless/token_client.h"
#include "engine/wire/base64.h"
#include "engine/wire/ids.h"
#include "engine/wire/values.h"
#include "net/objects/open.h"
#include "net/objects/url.h"
#include "net/tls/trust.h"

namespace perdure::net::kafka {
namespace {

constexpr std::chrono::seconds token_fetch_time_max{10};
constexpr std::chrono::seconds msk_token_lifetime{900};
constexpr std::chrono::minutes unknown_token_lifetime{5};

std::string oauth_name(std::string_view end) { return "sasl.oauthbearer." + std::string(end); }

std::unexpected<Error> wrong_property(const std::string& name, const std::string& problem) {
  return fail(Code::invalid, "the Kafka property '" + name + "' " + problem);
}

// Removes a property, so that those which nothing has read remain.
std::string take_property(io::KafkaProperties& unread, const std::string& name) {
  const auto taken = unread.extract(name);
  return taken ? std::string(trim_whitespace(taken.mapped())) : "";
}

// Parses "a=1,b=2".
Result<io::KafkaProperties> take_pairs(io::KafkaProperties& unread, const std::string& name) {
  const std::string text = take_property(unread, name);
  io::KafkaProperties pairs;
  for (const auto range : std::views::split(text, ',')) {
    const std::string_view pair = trim_whitespace({range.begin(), range.end()});
    if (pair.empty()) continue;
    const std::size_t equals = pair.find('=');
    if (equals == 0 || equals == std::string_view::npos ||
        !pairs
             .emplace(trim_whitespace(pair.substr(0, equals)),
                      trim_whitespace(pair.substr(equals + 1)))
             .second) {
      return wrong_property(name, "must be a list such as a=1,b=2, with each name once");
    }
  }
  return pairs;
}

Result<TokenSource> oauth_client(io::KafkaProperties& unread) {
  for (const char* const end : {"client.id", "client.secret"}) {  // Each has a second name.
    const std::string alias = oauth_name(std::string("client.credentials.") + end);
    if (unread.contains(alias) && !unread.contains(oauth_name(end))) {
      unread[oauth_name(end)] = take_property(unread, alias);
    }
  }
  for (const char* const end : {"token.endpoint.url", "client.id", "client.secret"}) {
    if (!trim_whitespace(unread[oauth_name(end)]).empty()) continue;
    return wrong_property(oauth_name(end), "is missing; the method 'oidc' needs it");
  }
  const std::string grant = take_property(unread, oauth_name("grant.type"));
  if (!grant.empty() && grant != "client_credentials") {
    return wrong_property(oauth_name("grant.type"), "must be client_credentials");
  }
  const std::string url_name = oauth_name("token.endpoint.url");
  TRY(url, s3::parse_url(take_property(unread, url_name), "the Kafka property '" + url_name + "'"));
  TokenSource source = {
      .issuer = OAuthClient{.token_url = url,
                            .id = take_property(unread, oauth_name("client.id")),
                            .secret = take_property(unread, oauth_name("client.secret")),
                            .scope = take_property(unread, oauth_name("scope")),
                            .ca_file = take_property(unread, "https.ca.location")},
      .extensions = {}};
  TRY(extensions, take_pairs(unread, oauth_name("extensions")));
  for (const auto& [name, value] : extensions) {
    source.extensions.insert(source.extensions.end(), {name, value});
  }
  return source;
}

Result<TokenSource> msk_identity(io::KafkaProperties& unread) {
  const std::string name = oauth_name("config");
  TRY(settings, take_pairs(unread, name));
  if (take_property(settings, "provider") != "msk-iam") {
    return fail(Code::invalid,
                "OAUTHBEARER needs the Kafka property 'sasl.oauthbearer.method' with the value "
                "oidc, or 'sasl.oauthbearer.config' with provider=msk-iam,region=REGION");
  }
  MskIdentity identity = {.region = take_property(settings, "region"),
                          .profile = take_property(settings, "profile")};
  if (!settings.empty()) return wrong_property(name, "may set only provider, region and profile");
  if (identity.region.empty()) identity.region = "us-east-1";  // as in Restate
  if (!s3::is_region(identity.region)) {
    return wrong_property(name, "needs a region such as eu-west-1");
  }
  return TokenSource{.issuer = std::move(identity), .extensions = {}};
}

// These run in the only fiber of their loop, so they may block on files.
class TokenRequest {
 public:
  explicit TokenRequest(const BucketParts& parts)
      : streams_(parts.streams),
        context_{parts.clock, parts.fibers, parts.http, parts.random, parts.trace},
        deadline_(parts.fibers.now() + token_fetch_time_max) {}

  Result<Token> grant(const OAuthClient& client) const {
    TRY_VOID(trust(client.token_url, client.ca_file, "https.ca.location"));
    std::string login;
    wire::append_base64(login, client.id + ":" + client.secret);
    s3::Query form = {{"grant_type", "client_credentials"}};
    if (!client.scope.empty()) form["scope"] = client.scope;
    const serverless::TokenClient issuer(context_, deadline_);
    TRY(body,
        issuer.post_form(client.token_url, form, {client.secret, login},
                         "check the properties sasl.oauthbearer.*",
                         {{"authorization", "Basic " + login}, {"accept", "application/json"}}));
    TRY(lease, issuer.access_lease(body, client.token_url));
    return Token{.value = std::move(lease.credentials.secret),
                 .principal = client.id,
                 .expires = lease.expires.value_or(context_.clock.wall() + unknown_token_lifetime)};
  }

  // The token is a presigned URL, which is never requested: the broker checks its signature.
  Result<Token> sign(const MskIdentity& identity, AwsVariables variables) const {
    if (!identity.profile.empty()) {
      variables["AWS_PROFILE"] = identity.profile;
      for (const char* const stronger : {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY",
                                         "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"}) {
        variables.erase(stronger);
      }
    }
    TRY(settings, resolve_lambda_settings(variables, identity.region));
    TRY_VOID(trust(settings.sts, settings.ca_bundle, "AWS_CA_BUNDLE"));
    TRY(source, find_credential_source(variables, identity.region));
    TRY(lease, s3::fetch_credentials(context_, source, deadline_));
    const WallTime now = context_.clock.wall();
    const std::string host = "kafka." + identity.region + ".amazonaws.com";
    const std::string query =
        s3::presigned_query("kafka-cluster", host, {{"Action", "kafka-cluster:Connect"}},
                            msk_token_lifetime, lease.credentials, identity.region, now);
    const WallTime expires = now + msk_token_lifetime;
    return Token{.value = wire::base64url("https://" + host + "/?" + query + "&User-Agent=perdure"),
                 .principal = "msk-iam",
                 .expires = std::min(expires, lease.expires.value_or(expires))};
  }

 private:
  Result<void> trust(const s3::Endpoint& server, const std::string& ca_file,
                     const char* setting) const {
    if (ca_file.empty()) return {};
    const Result<void> trusted = streams_.trust_only(server.authority, ca_file);
    if (!trusted) return fail(Code::invalid, trusted.error().detail + "; check " + setting);
    return {};
  }

  SecureStreams& streams_;
  const s3::Context context_;
  const Instant deadline_;
};

}  // namespace

bool is_oauth_property(std::string_view name) {
  return name.contains("sasl.oauthbearer.") || name.starts_with("https.ca.");
}

Result<TokenSource> token_source(const io::KafkaProperties& properties) {
  io::KafkaProperties unread = properties;
  const std::string protocol = wire::keyword_of(take_property(unread, "security.protocol"));
  std::erase_if(unread, [](const auto& property) { return !is_oauth_property(property.first); });
  const std::string method = wire::keyword_of(take_property(unread, oauth_name("method")));
  if (method != "oidc" && method != "default" && !method.empty()) {
    return wrong_property(oauth_name("method"), "must be oidc or default");
  }
  TRY(source, method == "oidc" ? oauth_client(unread) : msk_identity(unread));
  if (!unread.empty()) {
    return wrong_property(unread.begin()->first, std::string("is not supported with ") +
                                                     (method == "oidc" ? "oidc" : "msk-iam") +
                                                     "; remove it");
  }
  // An eavesdropper could use the token as the server's AWS identity until it expires.
  if (method != "oidc" && protocol != "sasl-ssl") {
    return wrong_property("security.protocol", "must be SASL_SSL for msk-iam");
  }
  return std::move(source);
}

Result<Token> fetch_token(const TokenSource& source, const AwsVariables& variables) {
  Result<Token> token;
  with_own_loop([&](const BucketParts& parts) {
    const TokenRequest request(parts);
    token = match(
        source.issuer, [&](const OAuthClient& client) { return request.grant(client); },
        [&](const MskIdentity& identity) { return request.sign(identity, variables); });
  });
  return token;
}

}  // namespace perdure::net::kafka
