#include "engine/admin/routes.h"

#include <algorithm>
#include <utility>

#include "engine/admin/schedules.h"
#include "engine/admin/text.h"
#include "engine/admin/traffic.h"
#include "engine/base/percent.h"

namespace perdure::admin {
namespace {

constexpr std::string_view of_schema = "200 400 404 409 500";
constexpr std::string_view of_verb = "200 400 404 409 503";
constexpr std::string_view of_asking_verb = "200 202 400 404 409 503";  // 202: it is asked to

constexpr Row all_rows[] = {
    {"GET", "/health", get_health, "health", "Check that the server is responding."},
    {"GET",
     "/version",
     get_version,
     "version",
     "Get the server version and the supported admin API versions.",
     {.reply = "VersionInformation"}},
    {"GET",
     "/cluster-health",
     get_cluster_health,
     "cluster_health",
     "Get the cluster name and the members of the metadata group.",
     {.reply = "ClusterHealthResponse"}},
    {"GET", "/openapi", get_openapi, "openapi", "Get the OpenAPI document of this API."},
    {"GET",
     "/deployments",
     list_deployments,
     "list_deployments",
     "List all deployments with their service revisions.",
     {.reply = "ListDeploymentsResponse"}},
    {"POST",
     "/deployments",
     create_deployment,
     "create_deployment",
     "Discover a deployment and register its services.",
     {.body = "RegisterDeploymentRequest",
      .reply = "RegisterDeploymentResponse",
      .statuses = "200 201 400 404 409 500"}},
    {"POST",
     "/deployments/bulk-delete",
     delete_deployments,
     "bulk_delete_deployments",
     "Delete up to 1,000 deployments in one change. Requires \"force\": true.",
     {.body = "BulkDeleteDeploymentsRequest",
      .reply = "BulkDeleteDeploymentsResponse",
      .statuses = "200 400 500 501"}},
    {"GET",
     "/deployments/{deployment}",
     get_deployment,
     "get_deployment",
     "Get a deployment and the services it declares.",
     {.reply = "DetailedDeploymentResponse", .statuses = "200 400 404"}},
    {"DELETE",
     "/deployments/{deployment}",
     delete_deployment,
     "delete_deployment",
     "Delete a deployment and its services. Requires ?force=true.",
     {.query = "force bool", .statuses = "202 400 404 500 501"}},
    {"PATCH",
     "/deployments/{deployment}",
     update_deployment,
     "update_deployment",
     "Change a deployment's address, or repeat its discovery.",
     {.body = "UpdateDeploymentRequest",
      .reply = "DetailedDeploymentResponse",
      .statuses = of_schema}},
    {"PUT", "/deployments/{deployment}", replace_deployment, "replace_deployment",
     "Repeat a deployment's discovery (API version 2 only; use PATCH)."},
    {"GET",
     "/deployments/{deployment}/traffic",
     get_traffic,
     "get_deployment_traffic",
     "Get the share of new invocations that each service of a deployment receives.",
     {.reply = "TrafficResponse", .statuses = "200 400 404"}},
    {"PUT",
     "/deployments/{deployment}/traffic",
     set_traffic,
     "set_deployment_traffic",
     "Send a percentage of new invocations to a deployment, and the rest to the earlier one.",
     {.body = "TrafficRequest", .reply = "TrafficResponse", .statuses = of_schema}},
    {"POST",
     "/deployments/{deployment}/rollback",
     roll_back_deployment,
     "roll_back_deployment",
     "Send new invocations to the earlier deployment. Invocations that have started stay.",
     {.reply = "TrafficResponse", .statuses = of_schema}},
    {"GET",
     "/services",
     list_services,
     "list_services",
     "List the latest revision of every service.",
     {.reply = "ListServicesResponse"}},
    {"GET",
     "/services/{service}",
     get_service,
     "get_service",
     "Get a service.",
     {.reply = "ServiceMetadata", .statuses = "200 404"}},
    {"PATCH",
     "/services/{service}",
     modify_service,
     "modify_service",
     "Change a service's options. Registering a new revision resets all but state_ttl.",
     {.body = "ModifyServiceRequest", .reply = "ServiceMetadata", .statuses = of_schema}},
    {"GET",
     "/services/{service}/handlers",
     list_handlers,
     "list_service_handlers",
     "List the handlers of a service.",
     {.reply = "ListServiceHandlersResponse", .statuses = "200 404"}},
    {"GET",
     "/services/{service}/handlers/{handler}",
     get_handler,
     "get_service_handler",
     "Get a handler.",
     {.reply = "HandlerMetadata", .statuses = "200 404"}},
    {"PATCH",
     "/services/{service}/handlers/{handler}",
     modify_handler,
     "modify_service_handler",
     "Choose where a shared handler runs. Registering a new revision resets this.",
     {.body = "ModifyHandlerRequest", .reply = "HandlerMetadata", .statuses = "200 400 404 500"}},
    {"GET",
     "/services/{service}/openapi",
     get_service_openapi,
     "get_service_openapi",
     "Get an OpenAPI document for calling the service through the ingress.",
     {.reply = "object", .statuses = "200 404"}},
    {"POST",
     "/services/{service}/state",
     modify_state,
     "modify_service_state",
     "Replace the entire state of one virtual object or workflow.",
     {.body = "ModifyServiceStateRequest", .statuses = "202 400 404 503"}},
    {"DELETE",
     "/invocations/{invocation_id}",
     delete_invocation,
     "delete_invocation",
     "Cancel, kill or purge an invocation, depending on ?mode=. The response does not report the "
     "outcome.",
     {.query = "mode DeletionMode", .statuses = "202 400 503"}},
    {"PATCH",
     "/invocations/{invocation_id}/cancel",
     cancel_invocation,
     "cancel_invocation",
     "Cancel an invocation, so that its handler can compensate. An invocation that has not started "
     "is removed.",
     {.statuses = of_asking_verb}},
    {"PATCH",
     "/invocations/{invocation_id}/kill",
     kill_invocation,
     "kill_invocation",
     "End an invocation immediately, without letting its handler compensate.",
     {.statuses = of_verb}},
    {"PATCH",
     "/invocations/{invocation_id}/pause",
     pause_invocation,
     "pause_invocation",
     "Pause an invocation. It gets no further attempts until it is resumed.",
     {.statuses = of_asking_verb}},
    {"PATCH",
     "/invocations/{invocation_id}/resume",
     resume_invocation,
     "resume_invocation",
     "Resume an invocation, optionally on the deployment given by ?deployment=.",
     {.query = "deployment text", .statuses = "200 400 404 409 425 503"}},
    {"PATCH",
     "/invocations/{invocation_id}/purge",
     purge_invocation,
     "purge_invocation",
     "Delete a completed invocation.",
     {.statuses = of_verb}},
    {"PATCH",
     "/invocations/{invocation_id}/purge-journal",
     purge_journal,
     "purge_journal",
     "Delete the journal of a completed invocation and keep its result.",
     {.statuses = of_verb}},
    {"PATCH",
     "/invocations/{invocation_id}/restart-as-new",
     restart_invocation,
     "restart_as_new_invocation",
     "Restart a completed invocation as a new one, from its input or from the journal index given "
     "by ?from=.",
     {.query = "from number, deployment text",
      .reply = "RestartAsNewInvocationResponse",
      .statuses = "200 400 404 409 410 413 422 425 503"}},
    {"POST",
     "/internal/invocations_batch_operations/cancel",
     cancel_batch,
     "cancel_batch",
     "Cancel up to 1,000 invocations.",
     {.body = "BatchRequest", .reply = "BatchResponse", .statuses = "200 400"}},
    {"POST",
     "/internal/invocations_batch_operations/kill",
     kill_batch,
     "kill_batch",
     "Kill up to 1,000 invocations.",
     {.body = "BatchRequest", .reply = "BatchResponse", .statuses = "200 400"}},
    {"POST",
     "/internal/invocations_batch_operations/pause",
     pause_batch,
     "pause_batch",
     "Pause up to 1,000 invocations.",
     {.body = "BatchRequest", .reply = "BatchResponse", .statuses = "200 400"}},
    {"POST",
     "/internal/invocations_batch_operations/resume",
     resume_batch,
     "resume_batch",
     "Resume up to 1,000 invocations.",
     {.body = "BatchDeploymentRequest", .reply = "BatchResponse", .statuses = "200 400"}},
    {"POST",
     "/internal/invocations_batch_operations/purge",
     purge_batch,
     "purge_batch",
     "Delete up to 1,000 completed invocations.",
     {.body = "BatchRequest", .reply = "BatchResponse", .statuses = "200 400"}},
    {"POST",
     "/internal/invocations_batch_operations/purge-journal",
     purge_journal_batch,
     "purge_journal_batch",
     "Delete the journals of up to 1,000 completed invocations.",
     {.body = "BatchRequest", .reply = "BatchResponse", .statuses = "200 400"}},
    {"POST",
     "/internal/invocations_batch_operations/restart-as-new",
     restart_batch,
     "restart_batch",
     "Restart up to 1,000 completed invocations.",
     {.body = "BatchDeploymentRequest", .reply = "BatchRestartResponse", .statuses = "200 400"}},
    {"POST",
     "/jobs",
     create_job,
     "create_job",
     "Start a job that applies an action to every invocation that matches a SQL condition. With "
     "\"dry_run\", only count them.",
     {.body = "CreateJobRequest",
      .reply = "CreateJobResponse",
      .statuses = "200 201 400 409 429 503"}},
    {"GET",
     "/jobs",
     list_jobs,
     "list_jobs",
     "List the last 20 jobs, newest first.",
     {.reply = "ListJobsResponse", .statuses = "200 503"}},
    {"GET",
     "/jobs/{job}",
     get_job,
     "get_job",
     "Get the progress of a job.",
     {.reply = "Job", .statuses = "200 404 503"}},
    {"DELETE",
     "/jobs/{job}",
     cancel_job,
     "cancel_job",
     "Stop a job. What it has already done stays in effect.",
     {.reply = "Job", .statuses = "200 404 503"}},
    {"GET",
     "/schedules",
     list_schedules,
     "list_schedules",
     "List all schedules, without their inputs and headers.",
     {.reply = "ListSchedulesResponse", .statuses = "200 503"}},
    {"GET",
     "/schedules/{name}",
     get_schedule,
     "get_schedule",
     "Get a schedule with its next run times: five, or as many as ?next= says.",
     {.query = "next number", .reply = "Schedule", .statuses = "200 400 404 503"}},
    {"PUT",
     "/schedules/{name}",
     put_schedule,
     "put_schedule",
     "Create or replace a schedule. With ?dry_run=true, only check it and list its run times.",
     {.query = "dry_run bool, next number",
      .body = "PutScheduleRequest",
      .reply = "Schedule",
      .statuses = "200 201 400 404 409 503"}},
    {"DELETE",
     "/schedules/{name}",
     delete_schedule,
     "delete_schedule",
     "Delete a schedule. Invocations that it has started go on.",
     {.statuses = "204 404 503"}},
    {"POST",
     "/schedules/{name}/pause",
     pause_schedule,
     "pause_schedule",
     "Pause a schedule. Its ticks are dropped until it is resumed.",
     {.reply = "Schedule", .statuses = "200 404 503"}},
    {"PATCH",
     "/schedules/{name}/pause",
     pause_schedule,
     "pause_schedule_by_patch",
     "The same as POST.",
     {.reply = "Schedule", .statuses = "200 404 503"}},
    {"POST",
     "/schedules/{name}/resume",
     resume_schedule,
     "resume_schedule",
     "Resume a schedule with its next tick.",
     {.reply = "Schedule", .statuses = "200 404 503"}},
    {"PATCH",
     "/schedules/{name}/resume",
     resume_schedule,
     "resume_schedule_by_patch",
     "The same as POST.",
     {.reply = "Schedule", .statuses = "200 404 503"}},
    {"POST",
     "/schedules/{name}/trigger",
     trigger_schedule,
     "trigger_schedule",
     "Start an invocation of a schedule now, even if it is paused or another one runs.",
     {.reply = "ScheduleRun", .statuses = "202 404 409 429 503"}},
    {"PATCH",
     "/schedules/{name}/trigger",
     trigger_schedule,
     "trigger_schedule_by_patch",
     "The same as POST.",
     {.reply = "ScheduleRun", .statuses = "202 404 409 429 503"}},
    {"POST",
     "/query",
     run_query,
     "query",
     "Run a SQL query. The response is JSON if the request accepts only JSON, otherwise an Arrow "
     "stream.",
     {.body = "QueryRequest", .reply = "QueryResponse", .statuses = "200 400 413 429 500 503"}},
    {"GET",
     "/subscriptions",
     list_subscriptions,
     "list_subscriptions",
     "List subscriptions. Always empty, because Perdure does not support them.",
     {.reply = "ListSubscriptionsResponse"}},
    {"GET",
     "/kafka-clusters",
     list_kafka_clusters,
     "list_kafka_clusters",
     "List Kafka clusters. Always empty, because Perdure does not support them.",
     {.reply = "ListKafkaClustersResponse"}},
};

constexpr std::pair<std::string_view, std::string_view> not_offered[] = {
    {"/subscriptions", "subscriptions"}, {"/kafka-clusters", "Kafka clusters"},
    {"/limits", "limit rules"},          {"/vqueues", "vqueues"},
    {"/internal/services", "serdes"},    {"/ui", "web UI"},
};

std::string_view take_segment(std::string_view& path) {
  path.remove_prefix(1);  // '/'
  const std::string_view segment = path.substr(0, path.find('/'));
  path.remove_prefix(segment.size());
  return segment;
}

// The parameters, when the path is of that form.
std::optional<std::vector<std::string>> fit(std::string_view form, std::string_view path) {
  std::vector<std::string> parameters;
  while (!form.empty() && !path.empty()) {
    const std::string_view wanted = take_segment(form);
    const std::string_view got = take_segment(path);
    if (wanted.starts_with('{')) {
      if (got.empty() && path.empty()) return std::nullopt;  // "/services/" is no service
      parameters.push_back(percent_decode(got));
    } else if (wanted != got) {
      return std::nullopt;
    }
  }
  if (!form.empty() || !path.empty()) return std::nullopt;
  return parameters;
}

void allow(std::string& list, std::string_view method) {
  if (!list.empty()) list += ',';
  list += method;
  if (method == "GET") list += ",HEAD";
}

}  // namespace

std::span<const Row> rows() { return all_rows; }

Match match_route(std::string_view method, std::string_view path) {
  Found found;
  if (path == "/v1" || path.starts_with("/v1/")) {
    return WrongVersion{
        "Unsupported Admin API version V1. This server supports versions between V2 and V4."};
  }
  for (int version = 2; version <= 4; ++version) {
    const std::string prefix = "/v" + std::to_string(version) + "/";
    if (!path.starts_with(prefix)) continue;
    found.api_version = version;
    path.remove_prefix(prefix.size() - 1);
    break;
  }
  if (!path.starts_with('/')) return NotFound{};
  const std::string_view asked = method == "HEAD" ? "GET" : method;
  std::string others;
  // The path fits a route without parameters, which hides later routes that have some.
  bool is_literal = false;
  for (const Row& row : all_rows) {
    auto parameters = fit(row.path, path);
    if (!parameters || (is_literal && !parameters->empty())) continue;
    if (row.method == asked) {
      found.row = &row;
      found.parameters = std::move(*parameters);
      return found;
    }
    allow(others, row.method);
    if (parameters->empty()) is_literal = true;
  }
  for (const auto& [first, what] : not_offered) {
    if (path == first || path.starts_with(std::string(first) + "/")) return NotOffered{what};
  }
  if (others.empty()) return NotFound{};
  return WrongMethod{std::move(others)};
}

}  // namespace perdure::admin
