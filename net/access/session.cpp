#include "net/access/session.h"

#include <nlohmann/json.hpp>

#include "engine/s3/endpoint.h"

namespace perdure::net {
namespace {

std::string text_of_session(const nlohmann::ordered_json& json) {
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace

std::string session_json(const TokenHolder& holder) {
  nlohmann::ordered_json session{
      {"tokens", true},
      {"can_change", authz::Caller(&holder.permissions).may_any(authz::Right::admin)},
      {"name", holder.name}};
  for (const authz::Right right : authz::all_rights)
    session["roles"][std::string(authz::name_of(right))] = holder.permissions.patterns(right);
  return text_of_session(session);
}

std::string sign_in_json(bool has_tokens_file, const Issuer* issuer) {
  nlohmann::ordered_json ways{{"tokens_file", has_tokens_file}, {"oidc", nullptr}};
  if (issuer == nullptr || issuer->options().client_id.empty()) return text_of_session(ways);
  const std::shared_ptr<const Issuer::Published> published = issuer->published();
  ways["oidc"] = {{"issuer", published->name.empty() ? issuer->options().issuer : published->name},
                  {"client_id", issuer->options().client_id},
                  {"scopes", issuer->options().scopes},
                  {"authorization_endpoint", published->authorization_endpoint},
                  {"token_endpoint", published->token_endpoint}};
  return text_of_session(ways);
}

std::string sign_in_policy(const Issuer& issuer) {
  const Result<s3::Endpoint> endpoint = s3::parse_url(issuer.published()->token_endpoint, "");
  if (issuer.options().client_id.empty() || !endpoint) return "";
  return "; connect-src 'self' " + endpoint->scheme + "://" + endpoint->authority;
}

}  // namespace perdure::net
