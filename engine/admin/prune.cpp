// POST /deployments/prune: removes the deployments that nothing needs.
//
// A deployment that receives no new invocations can only lose the ones that it has. These include
// the waiting ones of a handler that later revisions lack. The route therefore lets every node see
// the current schema, counts the unfinished invocations, and removes the deployments that have none
// and still receive none.
#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "engine/admin/authorization.h"
#include "engine/admin/removed_handlers.h"
#include "engine/admin/schema_edit.h"
#include "engine/admin/text.h"
#include "engine/base/query_string.h"
#include "engine/io/fibers.h"
#include "engine/wire/json.h"
#include "engine/wire/traffic_split.h"

namespace perdure::admin {
namespace {

constexpr std::string_view pruning = "pruning deployments";

// An attempt pins its invocation only with the first step that it stores.
constexpr std::string_view unfinished_by_deployment =
    "SELECT coalesce(pinned_deployment_id, last_attempt_deployment_id) AS deployment, "
    "target_service_name AS service, target_handler_name AS handler, count(*) AS invocations "
    "FROM sys_invocation WHERE status != 'completed' GROUP BY 1, 2, 3";

// An unknown member is an error, because it may have been meant to keep some deployments.
OrRefused<bool> is_dry_run(const nlohmann::json& body) {
  const auto invalid = [](const std::string& why) {
    return std::unexpected(Refused{.status = 400, .message = "Invalid request body: " + why});
  };
  if (!body.is_object()) return invalid("expected an object");
  for (const auto& [name, value] : body.items()) {
    if (name != "dry_run") return invalid("unknown field `" + name + "`; expected `dry_run`");
    if (!value.is_boolean() && !value.is_null()) return invalid("dry_run: expected a boolean");
  }
  return body.contains("dry_run") && body["dry_run"] == true;
}

// A canary with a share of 0 counts too, and so does the last deployment with a hook's target.
bool receives_new_invocations(const wire::Schema& schema, const wire::Deployment& deployment) {
  const auto calls_it = [&](const wire::Hook& hook) {
    return std::ranges::count(
               fallback_deployments(schema, hook.target.service, hook.target.handler),
               deployment.id) > 0;
  };
  if (std::ranges::any_of(schema.hooks, calls_it)) return true;
  return std::ranges::any_of(deployment.services, [&](const wire::Service& revision) {
    const wire::Service* service = schema.find_service(revision.name);
    return service != nullptr && (service->deployment == deployment.id ||
                                  (service->split && service->split->deployment == deployment.id));
  });
}

using InvocationCounts = std::map<wire::DeploymentId, std::uint64_t>;

Result<InvocationCounts> count_unfinished(const Call& call, const wire::Schema& schema) {
  const Instant deadline = call.needs.fibers.now() + call.options.query_within;
  TRY(answer, call.needs.queries.query(unfinished_by_deployment, /*as_json=*/true, deadline));
  TRY(result, wire::json_from_text<nlohmann::json>(answer));
  InvocationCounts counts;
  for (const nlohmann::json& row : result["rows"]) {
    const auto invocations = row.value("invocations", std::uint64_t{0});
    if (row.contains("deployment")) {
      TRY(id, wire::DeploymentId::from_text(row.value("deployment", "")));
      counts[id] += invocations;
      continue;
    }
    for (const wire::DeploymentId id :
         fallback_deployments(schema, row.value("service", ""), row.value("handler", "")))
      counts[id] += invocations;
  }
  return counts;
}

nlohmann::ordered_json replaced_view(const Call& call, const wire::Deployment& deployment,
                                     std::uint64_t invocations) {
  const bool is_masked = !require(call.caller(), authz::Right::admin, deployment);
  return {{"id", deployment.id.text()},
          {"endpoint", is_masked ? with_masked_query(deployment.uri) : deployment.uri},
          {"invocations", invocations}};
}

}  // namespace

MaybeReply prune_deployments(Call& call) {
  const auto parsed = json_body<nlohmann::json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  const OrRefused<bool> dry_run = is_dry_run(std::get<nlohmann::json>(parsed));
  if (!dry_run) return refused(dry_run.error());

  const auto seen = edit_schema(call, pruning, [](wire::Schema&) { return OrRefused<void>(); });
  if (!seen) return refused(seen.error());
  Result<InvocationCounts> counts = count_unfinished(call, *seen);
  if (!counts) {
    return refused(503, "cannot count the unfinished invocations, so no deployment was removed: " +
                            counts.error().detail);
  }
  nlohmann::ordered_json draining = nlohmann::ordered_json::array();
  std::vector<wire::DeploymentId> drained;
  for (const wire::Deployment& deployment : seen->deployments) {
    if (receives_new_invocations(*seen, deployment) ||
        !require(call.caller(), authz::Right::deploy, deployment))
      continue;
    const std::uint64_t invocations = (*counts)[deployment.id];
    if (invocations > 0) draining.push_back(replaced_view(call, deployment, invocations));
    if (invocations == 0) drained.push_back(deployment.id);
  }

  nlohmann::ordered_json removed;
  const auto remove = [&](wire::Schema& schema) -> OrRefused<void> {
    removed = nlohmann::ordered_json::array();
    std::vector<wire::DeploymentId> ids;
    for (const wire::DeploymentId id : drained) {
      const wire::Deployment* const deployment = schema.find_deployment(id);
      if (deployment == nullptr || receives_new_invocations(schema, *deployment)) continue;
      removed.push_back(replaced_view(call, *deployment, 0));
      ids.push_back(id);
    }
    if (!*dry_run) wire::erase_deployments(schema, ids);
    return {};
  };
  if (const auto stored = edit_schema(call, pruning, remove); !stored)
    return refused(stored.error());
  return json_reply(200, nlohmann::ordered_json{{"removed", removed}, {"draining", draining}});
}

}  // namespace perdure::admin
