#include "engine/admin/deployment_guard.h"

#include <algorithm>

#include "engine/admin/authorization.h"
#include "engine/authz/visible.h"
#include "engine/base/query_string.h"

namespace perdure::admin {
namespace {

std::unexpected<Refused> only_for_admin(const std::string& what) {
  return std::unexpected(
      Refused{.status = 403, .message = what + " needs the role 'admin' for all services"});
}

// A client may send back what it has read.
OrRefused<void> check_unmasked(const std::string& uri, const std::vector<wire::KeyValue>& headers) {
  const bool has_masked_query = uri.contains('?') && uri.ends_with(masked_value);
  if (!has_masked_query && std::ranges::count(headers, masked_value, &wire::KeyValue::value) == 0)
    return {};
  return std::unexpected(
      Refused{.status = 400,
              .message = "The request field '" +
                         std::string(has_masked_query ? "uri" : "additional_headers") +
                         "' has the masked value ***; send the real one"});
}

wire::DeploymentGuard guard_of(authz::Caller caller) {
  if (caller.may_all(authz::Right::deploy)) return {};
  return [caller](const wire::Deployment& deployment) {
    return require(caller, authz::Right::deploy, deployment);
  };
}

}  // namespace

OrRefused<void> guard_registration(const Call& call, Registration& wanted) {
  TRY_VOID(check_unmasked(wanted.uri, wanted.additional_headers));
  const std::optional<wire::GoogleIdToken>& token = wanted.cloud.google;
  if (token && *token != wire::GoogleIdToken() && !call.caller().may_all(authz::Right::admin))
    return only_for_admin("choosing the audience or the account of a Google ID token");
  wanted.guard = guard_of(call.caller());
  return {};
}

OrRefused<void> guard_update(const Call& call, wire::DeploymentId id, DeploymentUpdate& wanted) {
  TRY_VOID(check_unmasked(wanted.uri.value_or(""),
                          wanted.additional_headers.value_or(std::vector<wire::KeyValue>())));
  wanted.guard = guard_of(call.caller());
  if (call.caller().may_all(authz::Right::admin) || (!wanted.uri && !wanted.arn)) return {};
  TRY(schema, call.needs.registry.current());
  const wire::Deployment* const stored = schema.find_deployment(id);
  if (stored == nullptr) return {};
  if (stored->cloud.google) return only_for_admin("moving a deployment that gets Google ID tokens");
  if (stored->additional_headers.empty() || wanted.additional_headers ||
      !authz::service_without(call.caller(), authz::Right::admin, *stored))
    return {};
  return std::unexpected(
      Refused{.status = 403,
              .message = "only the role 'admin' may send a deployment's stored headers to a new "
                         "address; give 'additional_headers' too"});
}

}  // namespace perdure::admin
