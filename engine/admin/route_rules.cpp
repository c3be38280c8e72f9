#include "engine/admin/route_rules.h"

#include <algorithm>
#include <array>

#include "engine/admin/limits.h"
#include "engine/admin/schedules.h"
#include "engine/admin/subscriptions.h"
#include "engine/admin/traffic.h"

namespace perdure::admin {
namespace {

struct RuledRoutes {
  Rule rule;
  std::array<MaybeReply (*)(Call&), 12> functions;
};

constexpr auto ruled_routes = [] {
  using enum authz::Right;
  using enum Subject;
  return std::to_array<RuledRoutes>({
      {{observe, any_service},
       {get_health, get_version, get_cluster_health, get_openapi, list_kafka_clusters}},
      {{observe, each_item},
       {list_deployments, list_services, list_jobs, get_job, list_hooks, get_hook, list_schedules,
        get_schedule, list_limits, list_subscriptions, get_kafka_cluster, run_query}},
      {{observe, service},
       {get_service, list_handlers, get_handler, get_service_openapi, get_service_limit}},
      {{observe, deployment}, {get_deployment, get_traffic, get_deployment_limit}},
      {{observe, subscription}, {get_subscription, get_subscription_status}},
      {{operate, invocation},
       {delete_invocation, cancel_invocation, kill_invocation, pause_invocation, resume_invocation,
        purge_invocation, purge_journal, restart_invocation, retry_invocation, signal_invocation}},
      {{operate, each_item},
       {cancel_batch, kill_batch, pause_batch, resume_batch, purge_batch, purge_journal_batch,
        restart_batch, create_job, cancel_job, pause_schedule, resume_schedule, trigger_schedule}},
      {{operate, service}, {pause_service, resume_service}},
      {{operate, deployment}, {pause_deployment, resume_deployment}},
      {{operate, subscription}, {skip_subscription_records}},
      {{operate, all_services}, {pause_queue, resume_queue}},
      {{deploy, each_item},
       {create_deployment, delete_deployments, prune_deployments, put_hook, delete_hook,
        put_schedule, delete_schedule, create_subscription}},
      {{deploy, service},
       {modify_service, modify_handler, put_service_limit, delete_service_limit}},
      {{deploy, deployment},
       {delete_deployment, update_deployment, replace_deployment, set_traffic, roll_back_deployment,
        put_deployment_limit, delete_deployment_limit}},
      {{deploy, subscription}, {delete_subscription}},
      {{deploy, all_services}, {upsert_rules, delete_rules}},
      {{admin, service}, {modify_state}},
      {{admin, all_services},
       {export_cluster, create_kafka_cluster, update_kafka_cluster, delete_kafka_cluster}},
  });
}();

}  // namespace

std::optional<Rule> rule_of(const Row& route) {
  for (const auto& [rule, functions] : ruled_routes) {
    if (std::ranges::count(functions, route.function) > 0) return rule;
  }
  return std::nullopt;
}

std::optional<Rule> rule_of(std::string_view method, std::string_view path) {
  using authz::Right;
  if (method == "POST" && path.starts_with("/console/call/"))
    return Rule{Right::admin, Subject::each_item};
  if (method == "GET" || method == "HEAD") {
    if (path == "/console/session") return Rule{Right::observe, Subject::any_service};
    if (path == "/console/cluster" || path == "/console/series")
      return Rule{Right::observe, Subject::all_services};
  }
  const Match match = match_route(method, path);
  const auto* const found = std::get_if<Found>(&match);
  return found != nullptr ? rule_of(*found->row) : std::nullopt;
}

}  // namespace perdure::admin
