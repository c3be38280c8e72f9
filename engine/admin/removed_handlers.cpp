#include "engine/admin/removed_handlers.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "engine/io/fibers.h"
#include "engine/wire/json.h"
#include "engine/wire/traffic_split.h"

namespace perdure::admin {
namespace {

constexpr Duration removed_count_timeout = std::chrono::seconds(5);

constexpr std::string_view unpinned_by_handler =
    "SELECT target_service_name AS service, target_handler_name AS handler, count(*) AS "
    "invocations "
    "FROM sys_invocation WHERE status != 'completed' AND pinned_deployment_id IS NULL GROUP BY 1, "
    "2";

bool is_offered(const wire::Schema& schema, std::string_view name) {
  const wire::Service* service = schema.find_service(name.substr(0, name.find('/')));
  return service != nullptr &&
         wire::find_handler(*service, name.substr(name.find('/') + 1)) != nullptr;
}

std::string waiting_notice(const wire::Schema& schema, const nlohmann::json& row) {
  const std::string service = row.value("service", ""), handler = row.value("handler", "");
  const std::string head = service + "/" + handler +
                           " is removed, but invocations of it are waiting to start (" +
                           row["invocations"].dump() + "). ";
  const std::vector<wire::DeploymentId> fallbacks = fallback_deployments(schema, service, handler);
  if (fallbacks.empty())
    return head +
           "No deployment has that handler any more, so they will fail. Cancel them, or register a "
           "deployment that has it.";
  return head + "They will run on " + fallbacks.front().text() +
         "; keep that deployment running until they have ended.";
}

}  // namespace

// Queries do not show a handler's type, so each type counts.
std::vector<wire::DeploymentId> fallback_deployments(const wire::Schema& schema,
                                                     const std::string& service,
                                                     const std::string& handler) {
  using enum wire::HandlerType;
  std::vector<wire::DeploymentId> ids;
  if (is_offered(schema, service + "/" + handler)) return ids;
  for (const wire::HandlerType type : {plain, exclusive, shared, workflow}) {
    const wire::Target target{.handler_type = type, .service = service, .handler = handler};
    if (const auto id = wire::fallback_deployment(schema, target)) ids.push_back(*id);
  }
  return ids;
}

std::vector<std::string> offered_handlers(const wire::Schema& schema) {
  std::vector<std::string> names;
  for (const wire::Service& service : schema.services) {
    for (const wire::Handler& handler : service.handlers)
      names.push_back(service.name + "/" + handler.name);
  }
  return names;
}

std::vector<std::string> removed_handler_notices(const Call& call,
                                                 const std::vector<std::string>& handlers_before,
                                                 const wire::Schema& after) {
  std::set<std::string> removed;
  for (const std::string& name : handlers_before) {
    if (!is_offered(after, name)) removed.insert(name);
  }
  std::vector<std::string> notices;
  if (removed.empty()) return notices;
  for (const wire::Hook& hook : after.hooks) {
    if (removed.contains(hook.target.service + "/" + hook.target.handler))
      notices.push_back(hook.target.text() + " is removed, but the hook '" + hook.name +
                        "' calls it.");
  }
  const Result<std::string> answer = call.needs.queries.query(
      unpinned_by_handler, /*as_json=*/true, call.needs.fibers.now() + removed_count_timeout);
  auto result =
      answer ? wire::json_from_text<nlohmann::json>(*answer) : std::unexpected(answer.error());
  if (!result) {
    notices.push_back("Handlers such as " + *removed.begin() +
                      " are removed, and their waiting invocations could not be counted: " +
                      result.error().detail);
    return notices;
  }
  for (const nlohmann::json& row : (*result)["rows"]) {
    if (removed.contains(row.value("service", "") + "/" + row.value("handler", "")))
      notices.push_back(waiting_notice(after, row));
  }
  return notices;
}

}  // namespace perdure::admin
