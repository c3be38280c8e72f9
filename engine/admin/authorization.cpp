#include "engine/admin/authorization.h"

#include <algorithm>

#include "engine/admin/requests.h"
#include "engine/authz/visible.h"
#include "engine/base/probe.h"
#include "engine/wire/id_text.h"

namespace perdure::admin {
namespace {

std::unexpected<Refused> as_if_absent(std::string_view kind, const std::string& name) {
  return std::unexpected(
      Refused{.status = 404,
              .message = "The requested " + std::string(kind) + " '" + name + "' does not exist"});
}

// These two leave a malformed id to the route, which says what is wrong with it.

OrRefused<void> authorize_deployment(const Call& call, authz::Right right) {
  const Result<wire::DeploymentId> id = wire::deployment_id_from_client(call.parameter());
  if (!id) return {};
  OrRefused<void> allowed = as_if_absent("deployment", id->text());
  TRY_VOID(call.needs.registry.read([&](const wire::Schema& schema) {
    const wire::Deployment* const deployment = schema.find_deployment(*id);
    if (deployment == nullptr || !authz::is_visible(call.caller(), *deployment)) return;
    allowed = right == authz::Right::observe ? OrRefused<void>()
                                             : require(call.caller(), right, *deployment);
  }));
  return allowed;
}

OrRefused<void> authorize_invocation(const Call& call, authz::Right right) {
  const Result<wire::InvocationId> id = wire::invocation_id_from_client(call.parameter());
  if (!id) return {};
  const Result<Look> look = read_stage(call, *id);
  if (!look && look.error().code != Code::not_found) {
    return std::unexpected(Refused{
        .status = 503, .message = "the partition is not available: " + look.error().detail});
  }
  if (look && call.caller().may(authz::Right::observe, look->service))
    return require(call.caller(), right, look->service);
  if (look) PROBE("admin.invocation_hidden");
  return as_if_absent("invocation", id->text());
}

OrRefused<void> authorize_subscription(const Call& call, authz::Right right) {
  TRY(schema, visible_schema(call));
  const auto found =
      std::ranges::find(schema.subscriptions, call.parameter(), &wire::Subscription::id);
  if (found == schema.subscriptions.end()) return as_if_absent("subscription", call.parameter());
  return require(call.caller(), right, found->service);
}

}  // namespace

OrRefused<void> require(authz::Caller caller, authz::Right right, std::string_view service) {
  if (caller.may(right, service)) return {};
  return std::unexpected(Refused{.status = 403, .message = authz::missing_right(right, service)});
}

OrRefused<void> require(authz::Caller caller, authz::Right right,
                        const wire::Deployment& deployment) {
  const std::optional<std::string> service = authz::service_without(caller, right, deployment);
  if (!service) return {};
  return std::unexpected(Refused{.status = 403,
                                 .message = *service != authz::all_services
                                                ? authz::missing_right(right, *service)
                                                : "this request needs the role '" +
                                                      std::string(authz::name_of(right)) +
                                                      "' for every service of the deployment"});
}

OrRefused<void> require(authz::Caller caller, const Rule& rule) {
  if (rule.subject == Subject::all_services)
    return require(caller, rule.right, authz::all_services);
  if (caller.may_any(rule.right)) return {};
  return std::unexpected(Refused{
      .status = 403,
      .message = "this request needs the role '" + std::string(authz::name_of(rule.right)) + "'"});
}

OrRefused<void> authorize(const Call& call, const Rule& rule) {
  if (call.caller().may_all(rule.right)) return {};
  TRY_VOID(require(call.caller(), rule));
  switch (rule.subject) {
    case Subject::service: return require(call.caller(), rule.right, call.parameter());
    case Subject::deployment: return authorize_deployment(call, rule.right);
    case Subject::invocation: return authorize_invocation(call, rule.right);
    case Subject::subscription: return authorize_subscription(call, rule.right);
    case Subject::any_service:
    case Subject::all_services:
    case Subject::each_item: return {};
  }
  UNREACHABLE();
}

Refused name_is_taken(std::string_view kind, const std::string& name) {
  return {.status = 403,
          .message = "the name '" + name + "' belongs to a " + std::string(kind) +
                     " that this token may not change; choose another name"};
}

OrRefused<wire::Schema> visible_schema(const Call& call) {
  TRY(schema, call.needs.registry.current());
  return authz::visible_schema(call.caller(), std::move(schema));
}

}  // namespace perdure::admin
