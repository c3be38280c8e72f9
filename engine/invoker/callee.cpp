#include "engine/invoker/callee.h"

#include <string>

#include "engine/base/bytes.h"
#include "engine/invoker/versions.h"
#include "engine/wire/json.h"
#include "engine/wire/labels.h"
#include "engine/wire/new_invocation.h"
#include "engine/wire/scope.h"
#include "engine/wire/traffic_split.h"

namespace perdure::invoker {
namespace {

wire::Uuid new_uuid(const Surroundings& around) {
  const std::uint64_t low = around.random.draw("invoker.callee");
  return wire::ulid(around.now, around.random.draw("invoker.callee"), low);
}

wire::InvocationId name(const wire::InvocationId& caller, const wire::Target& target,
                        const CallRequest& request, const Surroundings& around) {
  const bool keyed = target.service_type != wire::ServiceType::service;
  if (target.handler_type == wire::HandlerType::workflow) {
    return wire::workflow_id(target.service, target.key, target.scope);
  }
  if (const std::optional<std::string>& once = *request.idempotency_key) {
    return wire::idempotent_id(
        {.service = target.service,
         .key = keyed ? std::optional<std::string_view>(target.key) : std::nullopt,
         .handler = target.handler,
         .idempotency_key = *once,
         .scope = target.scope,
         .has_older_id = around.schema.has_older_ids});
  }
  if (keyed || !target.scope.empty()) {
    return {.partition_key = wire::partition_key_of(target.scope, target.key),
            .uuid = new_uuid(around)};
  }
  if (request.answered) return {.partition_key = caller.partition_key, .uuid = new_uuid(around)};
  const std::uint64_t bucket = around.random.below("invoker.bucket", wire::unkeyed_buckets);
  return {.partition_key = wire::unkeyed_partition_key(target.service, bucket),
          .uuid = new_uuid(around)};
}

std::string quoted(std::string_view service, std::string_view handler) {
  return std::string(service).append("/").append(handler);
}

AttemptFailure invalid_value(std::string_view what, std::string_view value, std::string_view why) {
  constexpr std::size_t shown_bytes_max = 128;
  return failure("RT0024", "the provided " + std::string(what) + " '" +
                               wire::utf8_text(std::string(value.substr(0, shown_bytes_max))) +
                               "' is invalid: " + std::string(why));
}

std::optional<AttemptFailure> check_scope(std::string_view scope, const Surroundings& around) {
  const std::string wrong = wire::wrong_scope(scope);
  if (!wrong.empty()) return invalid_value("scope", scope, wrong);
  if (!around.allows_scopes) return failure("RT0024", std::string(wire::scopes_need_upgrade));
  return std::nullopt;
}

std::optional<AttemptFailure> check_scope_and_limit_key(const CallRequest& request,
                                                        const Surroundings& around) {
  if (!request.scope.empty()) {
    if (auto wrong = check_scope(request.scope, around)) return wrong;
  }
  if (request.limit_key.empty()) return std::nullopt;
  const std::string wrong = wire::wrong_limit_key(request.limit_key);
  if (!wrong.empty()) return invalid_value("limit key", request.limit_key, wrong);
  if (request.scope.empty()) return failure("RT0024", "limit key was provided without a scope");
  return std::nullopt;
}

}  // namespace

std::expected<wire::Callee, AttemptFailure> resolve_callee(const wire::InvocationId& caller,
                                                           const CallRequest& request,
                                                           const Surroundings& around) {
  const auto refuse = [](const char* code, std::string message) {
    return std::unexpected(failure(code, std::move(message)));
  };
  const wire::Service* service = around.schema.find_service(request.service);
  if (!service) {
    return refuse("RT0018", "service '" + std::string(request.service) + "' not found");
  }
  const wire::Handler* handler = wire::find_handler(*service, request.handler);
  if (!handler && request.caller_deployment) {
    // Older code may call a handler that only its own deployment still has.
    const wire::Service* own =
        wire::find_revision(around.schema, *request.caller_deployment, request.service);
    if (own != nullptr && own->type == service->type)
      handler = wire::find_handler(*own, request.handler);
    if (handler != nullptr) service = own;
  }
  if (!handler) {
    return refuse("RT0018", "handler '" + quoted(request.service, request.handler) + "' not found");
  }
  if (service->type == wire::ServiceType::service && !request.key.empty()) {
    return refuse("RT0017", "the request key of '" + quoted(request.service, request.handler) +
                                "' must be empty, because it is a Service");
  }
  if (*request.idempotency_key && (*request.idempotency_key)->empty()) {
    return refuse("RT0017", "the idempotency key of a call may not be empty");
  }
  const wire::Deployment* deployment = around.schema.find_deployment(service->deployment);
  if (deployment && deployment->max_protocol_version < oldest_version) {
    return refuse(
        "RT0020",
        "the deployment of '" + std::string(request.service) +
            "' uses only service protocol versions that are no longer supported; upgrade its SDK");
  }
  if (auto wrong = check_scope_and_limit_key(request, around)) {
    return std::unexpected(std::move(*wrong));
  }
  Result<wire::Labels> labels = wire::labels_in_headers(request.headers);
  if (!labels)
    return refuse("RT0024", "the header x-perdure-label is invalid: " + labels.error().detail);
  wire::add_labels_from_input(*labels, *service, *handler, request.input);
  wire::Callee callee{.target = wire::target_of(*service, *handler, request.key),
                      .labels = std::move(*labels)};
  if (!request.scope.empty()) {
    callee.target.scope = request.scope;
    callee.target.limit_key = wire::canonical_limit_key(request.limit_key);
  }
  callee.id = name(caller, callee.target, request, around);
  callee.retention =
      wire::retention_of(*service, *handler, around.defaults, request.idempotency_key->has_value());
  callee.random_seed = hash64(callee.id.bytes());
  return callee;
}

std::expected<std::optional<wire::Callee>, AttemptFailure> resolve_scoped_attach(
    const wire::AttachCommand& attach, const Surroundings& around) {
  using Resolved = std::expected<std::optional<wire::Callee>, AttemptFailure>;
  const auto resolve = [&](const auto& target) -> Resolved {
    if (!target.scope) return std::nullopt;
    if (auto wrong = check_scope(*target.scope, around)) return std::unexpected(std::move(*wrong));
    return wire::Callee{.id = wire::attached_id(target)};
  };
  if (const auto* workflow = std::get_if<wire::WorkflowTarget>(&attach.target)) {
    return resolve(*workflow);
  }
  const auto* request = std::get_if<wire::IdempotentRequestTarget>(&attach.target);
  if (request != nullptr && !request->scope && around.schema.has_older_ids)
    return wire::Callee{.id = wire::attached_id(*request, /*has_older_id=*/true)};
  return request != nullptr ? resolve(*request) : std::nullopt;
}

}  // namespace perdure::invoker
