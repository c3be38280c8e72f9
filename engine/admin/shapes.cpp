#include "engine/admin/shapes.h"

namespace perdure::admin {
namespace {

constexpr Shape all_shapes[] = {
    {"BatchDeploymentRequest", "invocation_ids! [text], deployment? text"},
    {"BatchFailure", "invocation_id! text, error! text"},
    {"BatchRequest", "invocation_ids! [text]"},
    {"BatchResponse", "succeeded! [text], failed! [BatchFailure]"},
    {"BatchRestartResponse", "succeeded! [RestartedInvocation], failed! [BatchFailure]"},
    {"BulkDeleteDeploymentsRequest", "deployment_ids! [text], force? bool"},
    {"BulkDeleteDeploymentsResponse", "succeeded! [text], failed! [FailedDeploymentDeletion]"},
    {"Canary", "deployment_id! text, revision! number, percent! number"},
    {"ClusterHealthResponse",
     "cluster_name! text, metadata_cluster_health? EmbeddedMetadataClusterHealth"},
    {"ClusterLimit",
     "service? text, handler? text, deployment_id? text, concurrency? number, rate? Rate, paused! "
     "bool, info? [Info]"},
    {"CreateJobRequest",
     "action! JobAction, filter! text, deployment? text, from? text, force? bool, rate? number, "
     "dry_run? bool"},
    {"CreateJobResponse",
     "matched! number, sample? [text], checked? number, would_succeed? number, would_skip? number, "
     "would_fail? number, reasons? [JobReason], deployment? text, from? text, force? bool, rate? "
     "number, id? text, action? JobAction, filter? text, state? JobState, "
     "created_at? text, "
     "finished_at? text, succeeded? number, skipped? number, failed? number, errors? [JobError], "
     "error? text"},
    {"CreateKafkaClusterRequest", "name! text, properties! {text}"},
    {"CreateSubscriptionRequest", "source! text, sink! text, options? {text}"},
    {"DeleteRuleRequest", "pattern! text, expected_version? number"},
    {"DeletionMode", "Cancel | Kill | Purge"},
    {"DeploymentResponse",
     "type! text, id! text, uri? text, protocol_type? ProtocolType, http_version? text, "
     "auth? HttpAuth, arn? text, assume_role_arn? text, compression? text, "
     "additional_headers? {text}, metadata? {text}, created_at! text, "
     "min_protocol_version! number, max_protocol_version! number, sdk_version? text, "
     "services! [ServiceNameRevPair]"},
    {"DetailedDeploymentResponse",
     "type! text, id! text, uri? text, protocol_type? ProtocolType, http_version? text, "
     "auth? HttpAuth, arn? text, assume_role_arn? text, compression? text, "
     "additional_headers? {text}, metadata? {text}, created_at! text, "
     "min_protocol_version! number, max_protocol_version! number, sdk_version? text, "
     "services! [ServiceMetadata], info? [Info]"},
    {"EmbeddedMetadataClusterHealth", "members! [number]"},
    {"ErrorDescriptionResponse", "message! text, restate_code? text"},
    {"FailedDeploymentDeletion", "deployment_id! text, reason! text, error! text"},
    {"GoogleIdTokenAuth", "audience? text, impersonate_service_account? text"},
    {"HandlerMetadata",
     "name! text, ty? HandlerType, documentation? text, metadata? {text}, "
     "idempotency_retention? text, workflow_completion_retention? text, journal_retention? text, "
     "inactivity_timeout? text, abort_timeout? text, enable_lazy_state? bool, public? bool, "
     "input_description! text, output_description! text, input_json_schema? any, "
     "output_json_schema? any, state_preload_policy? any, retry_policy? RetryPolicyMetadata"},
    {"HandlerType", "Exclusive | Shared | Workflow"},
    {"Hook", "name! text, source! text, on! [HookEvent], after? text, target! text, info? [Info]"},
    {"HookEvent", "failed | paused | killed | overdue"},
    {"HttpAuth", "GoogleIdToken! GoogleIdTokenAuth"},
    {"Info", "message! text"},
    {"Job",
     "id! text, action! JobAction, filter! text, state! JobState, created_at! text, finished_at? "
     "text, "
     "deployment? text, from? text, force? bool, rate? number, services? [text], reasons! "
     "[JobReason], matched! "
     "number, succeeded! number, skipped! number, failed! number, errors! [JobError], "
     "error? text"},
    {"JobAction",
     "cancel | kill | pause | resume | restart-as-new | purge | purge-journal | retry"},
    {"JobError", "invocation_id! text, message! text"},
    {"JobReason", "message! text, count! number, example! text"},
    {"JobState", "running | done | cancelled | failed"},
    {"KafkaClusterResponse",
     "name! text, properties! {text}, created_at! text, subscriptions! [SubscriptionResponse]"},
    {"ListDeploymentsResponse", "deployments! [DeploymentResponse]"},
    {"ListHooksResponse", "hooks! [Hook]"},
    {"ListJobsResponse", "jobs! [Job]"},
    {"ListKafkaClustersResponse", "clusters! [SimpleKafkaClusterResponse]"},
    {"ListLimitsResponse",
     "rules! [RuleResponse], cluster_limits! [ClusterLimit], paused_vqueues! [text]"},
    {"ListSchedulesResponse", "schedules! [Schedule]"},
    {"ListServiceHandlersResponse", "handlers! [HandlerMetadata]"},
    {"ListServicesResponse", "services! [ServiceMetadata]"},
    {"ListSubscriptionsResponse", "subscriptions! [SubscriptionResponse]"},
    {"ModifyHandlerRequest", "reads! ReadMode"},
    {"ModifyServiceRequest",
     "public? bool, idempotency_retention? text, workflow_completion_retention? text, "
     "journal_retention? text, inactivity_timeout? text, abort_timeout? text, reads? ReadMode, "
     "state_ttl? text, failure_retention? text, keep? bool"},
    {"ModifyServiceStateRequest",
     "object_key! text, new_state! {[number]}, version? text, scope? text"},
    {"OnMaxAttempts", "Pause | Kill"},
    {"Precondition", "type! PreconditionType, version? number"},
    {"PreconditionType", "none | matches | does_not_exist"},
    {"ProtocolType", "RequestResponse | BidiStream"},
    {"PruneDeploymentsRequest", "dry_run? bool"},
    {"PruneDeploymentsResponse", "removed! [ReplacedDeployment], draining! [ReplacedDeployment]"},
    {"PutHookRequest", "source! text, on! [HookEvent], after? text, target! text"},
    {"PutScheduleRequest",
     "target! text, cron? text, every? text, timezone? text, input? any, headers? {text}, overlap? "
     "ScheduleOverlap, catch_up? ScheduleCatchUp, scope? text, limit_key? text, paused? bool"},
    {"QueryRequest", "query! text"},
    {"QueryResponse", "rows! [object]"},
    {"Rate", "count! number, interval! text, burst? number"},
    {"ReadMode", "leader | follower | stale"},
    {"RegisterDeploymentRequest",
     "uri? text, use_http_11? bool, auth? HttpAuth, arn? text, assume_role_arn? text, "
     "additional_headers? {text}, metadata? {text}, force? bool, breaking? bool, dry_run? bool, "
     "traffic_percent? number"},
    {"RegisterDeploymentResponse",
     "id! text, services! [ServiceMetadata], min_protocol_version! number, "
     "max_protocol_version! number, sdk_version? text, info? [Info]"},
    {"ReplaceDeploymentRequest",
     "uri? text, use_http_11? bool, arn? text, assume_role_arn? text, additional_headers? {text}, "
     "force? bool, overwrite? bool, dry_run? bool, metadata? {text}, auth? HttpAuth"},
    {"ReplacedDeployment", "id! text, endpoint! text, invocations! number"},
    {"RestartAsNewInvocationResponse", "new_invocation_id! text"},
    {"RestartedInvocation", "old_invocation_id! text, new_invocation_id! text"},
    {"RetryPolicyMetadata",
     "initial_interval? text, exponentiation_factor? number, max_attempts? number, "
     "max_interval? text, on_max_attempts? OnMaxAttempts"},
    {"RuleResponse",
     "pattern! text, limits! UserLimits, description? text, disabled! bool, version! number, "
     "last_modified_millis_since_epoch! number"},
    {"Schedule",
     "name! text, target! text, cron? text, every? text, timezone? text, input? any, headers? "
     "{text}, overlap? ScheduleOverlap, catch_up? ScheduleCatchUp, scope? text, limit_key? text, "
     "paused? bool, created_at! text, modified_at! text, next_runs! [text], last_run? ScheduleRun, "
     "running! [ScheduleRun], queued! number, started! number, skipped! number, missed! number, "
     "error? text"},
    {"ScheduleCatchUp", "all | latest | none"},
    {"ScheduleOverlap", "allow | skip | queue"},
    {"ScheduleRun", "invocation_id! text, time! text"},
    {"SeriesPoint",
     "at! number, span_ms! number, completed! number, failed! number, attempts_failed! number, "
     "p50_ms? number, p99_ms? number, backlog! number"},
    {"SeriesResponse",
     "step_ms! number, window_ms! number, nodes_missing! [number], points! [SeriesPoint]"},
    {"ServiceMetadata",
     "name! text, ty! ServiceType, handlers! [HandlerMetadata], documentation? text, "
     "metadata? {text}, deployment_id! text, revision! number, public? bool, "
     "idempotency_retention? text, workflow_completion_retention? text, journal_retention? text, "
     "inactivity_timeout? text, abort_timeout? text, enable_lazy_state? bool, "
     "state_preload_policy? any, retry_policy? RetryPolicyMetadata, "
     "state_ttl? text, failure_retention? text, canary? Canary, info? [Info]"},
    {"ServiceNameRevPair", "name! text, revision! number"},
    {"ServiceTraffic", "name! text, revision! number, role! TrafficRole, percent! number"},
    {"ServiceType", "Service | VirtualObject | Workflow"},
    {"SignalRequest", "name? text, index? number, value? any, failure? text"},
    {"SimpleKafkaClusterResponse", "name! text, properties! {text}, created_at! text"},
    {"SubscriptionConsumer", "node! text, error? text"},
    {"SubscriptionPartition",
     "partition! number, node! text, delivered_offset? number, high_watermark? number, lag? "
     "number, blocked_offset? number, error? text"},
    {"SubscriptionResponse", "id! text, source! text, sink! text, options! {text}"},
    {"SubscriptionSkip", "partition! number, offset! number"},
    {"SubscriptionSkips", "skips! [SubscriptionSkip]"},
    {"SubscriptionState", "starting | running | failing | blocked | orphaned"},
    {"SubscriptionStatus",
     "id! text, state! SubscriptionState, lag! number, consumers! [SubscriptionConsumer], "
     "partitions! [SubscriptionPartition], skips! [SubscriptionSkip]"},
    {"TrafficRequest", "percent! number"},
    {"TrafficResponse", "deployment_id! text, services! [ServiceTraffic]"},
    {"TrafficRole", "stable | canary | rolled_back | replaced"},
    {"UpdateDeploymentRequest",
     "uri? text, use_http_11? bool, arn? text, assume_role_arn? text, "
     "additional_headers? {text}, overwrite? bool, dry_run? bool, metadata? {text}, auth? "
     "HttpAuth"},
    {"UpdateKafkaClusterRequest", "properties! {text}"},
    {"UpsertRuleRequest",
     "pattern! text, limits? UserLimits, description? text, disabled? bool, precondition? "
     "Precondition"},
    {"UserLimits", "concurrency? number, rate? Rate"},
    {"VersionInformation",
     "version! text, min_admin_api_version! number, max_admin_api_version! number, "
     "ingress_endpoint? text, features! {bool}"},
};

}  // namespace

std::span<const Shape> shapes() { return all_shapes; }

}  // namespace perdure::admin
