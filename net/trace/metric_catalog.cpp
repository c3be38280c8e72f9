#include "net/trace/metric_catalog.h"

#include <algorithm>

namespace perdure::net {
namespace {

constexpr MetricInfo known_counters[] = {
    {"access.denied", "Requests that lacked a credential or came from a web page."},
    {"admin.requests.shed", "Admin requests refused with 429 because too many were in progress."},
    {"audit.lines.dropped", "Lines of the audit log dropped because nothing read them."},
    {"backup.cuts_moved_back", "Times that a restore point left out a log's newest records."},
    {"backup.damaged_objects", "Damaged or missing objects found in the newest restore point."},
    {"backup.errors", "Steps of backups that failed."},
    {"backup.log_bytes", "Bytes of log uploaded to the bucket."},
    {"backup.points", "Restore points created."},
    {"backup.snapshot_bytes", "Bytes of snapshots uploaded to the bucket."},
    {"backup.snapshots", "Snapshots uploaded to the bucket."},
    {"backup.verifications", "Times that the newest restore point was read back completely."},
    {"clock.jumps", "Times that this node's time jumped by more than max-clock-offset."},
    {"flow.callers_suspended", "Handlers that were asked to suspend to free their slot."},
    {"flow.dispatched", "Invocations that were taken out of a lane of flow control."},
    {"flow.permits_granted", "Permits of cluster limits that were granted."},
    {"http.connections", "HTTP connections accepted."},
    {"http.connections.evicted", "Idle connections closed to make space at a full port."},
    {"http.connections.refused", "Connections refused at a full port."},
    {"http.connects", "Outgoing HTTP connections opened."},
    {"http.connects.failed", "Outgoing HTTP connections that could not be opened."},
    {"http.floods", "HTTP/2 connections closed because the peer flooded them."},
    {"http.headers.dropped", "Response headers left out because they were malformed."},
    {"http.heads.too_large", "Requests refused because their headers exceeded the limit."},
    {"http.heads.too_slow", "Connections closed because a request's headers came too slowly."},
    {"http.malformed", "Requests and connections that violated HTTP."},
    {"http.pings", "HTTP/2 pings sent on silent outgoing connections."},
    {"http.pings.unanswered", "Outgoing connections closed because a ping got no response."},
    {"http.requests", "HTTP requests received on all ports."},
    {"http.requests.refused", "HTTP/2 requests refused before they reached a route."},
    {"ingress.answers.2xx", "Ingress responses with a status below 400."},
    {"ingress.answers.4xx", "Ingress responses with a 4xx status."},
    {"ingress.answers.5xx", "Ingress responses with a 5xx status."},
    {"ingress.calls{}", "Calls and sends at the ingress, by handler and status class."},
    {"ingress.requests.shed", "Ingress requests refused with 429 because of overload."},
    {"invocation.attempt_failures{}", "Attempts that failed, by handler."},
    {"invocations.completed{}", "Invocations completed on this node's leaders, by handler."},
    {"invocations.paused{}", "Invocations that paused because their attempts failed, by handler."},
    {"invoker.attempts", "Attempts started."},
    {"invoker.canary_attempts", "Attempts on deployments that have only a share of the traffic."},
    {"invoker.canary_failures", "Attempts on such deployments that failed."},
    {"invoker.failures", "Attempts that failed."},
    {"kafka.batches.retried", "Batches of Kafka records that were sent to a partition again."},
    {"kafka.commits.failed", "Commits of offsets to Kafka that failed."},
    {"kafka.errors", "Errors that Kafka clients reported."},
    {"kafka.headers.ignored",
     "Records that were read with an invalid limit key, and go on without it."},
    {"kafka.pauses", "Times that a topic partition was paused because its buffer was full."},
    {"kafka.records.delivered", "Kafka records that a partition applied or already had."},
    {"kafka.records.skipped", "Undeliverable offsets passed at an operator's request."},
    {"log.answers_dropped", "Acknowledgements of log records that could not be sent."},
    {"log.forgets_dropped", "Requests to delete a loglet that could not be sent."},
    {"log.frames_malformed", "Log messages from other nodes that could not be decoded."},
    {"log.frames_misrouted", "Log messages for a partition that the shard does not store."},
    {"log.hedges", "Times that records went to a spare node because another was slow."},
    {"log.lines.dropped", "Lines of the server's own log dropped because nothing read them."},
    {"log.news_dropped", "Commit notices to other nodes that could not be sent."},
    {"log.rewinds", "Times that unacknowledged records were sent to a node again."},
    {"log.sweeps_failed", "Searches for unused loglets that failed."},
    {"log.trims_dropped", "Trim requests to other nodes that could not be sent."},
    {"partition.elections", "Times that a replica on this node became its partition's leader."},
    {"peers.refused", "Connections of other nodes that were refused."},
    {"peers.strangers", "Connections of other nodes that broke during the handshake."},
    {"processor.state_expired", "Idle objects whose state was deleted by its time to live."},
    {"pulse.gossip_malformed", "Gossip messages that could not be decoded."},
    {"raft.messages_malformed", "Raft messages that could not be decoded."},
    {"raft.messages_of_strangers", "Raft messages from another metadata group."},
    {"reads.fallbacks.failed", "Follower reads sent to the leader because the attempt failed."},
    {"reads.fallbacks.journal", "Follower reads sent to the leader because they need a journal."},
    {"reads.fallbacks.lagging", "Follower reads sent to the leader because the replica lagged."},
    {"reads.fallbacks.paused", "Follower reads sent to the leader because the cluster is paused."},
    {"reads.fallbacks.unavailable", "Follower reads sent to the leader for lack of a replica."},
    {"reads.fallbacks.upgrade", "Follower reads sent to the leader during an upgrade."},
    {"reads.leadership_checks", "Batches of reads for which a leader confirmed its leadership."},
    {"reads.served.linearizable", "Linearizable reads served by this node's replicas."},
    {"reads.served.stale", "Reads with bounded staleness served by this node's replicas."},
    {"rpc.answers_dropped", "RPC responses that could not be sent."},
    {"rpc.frames_malformed", "RPC frames that could not be decoded."},
    {"rpc.frames_unknown", "RPC frames of a kind that this shard does not handle."},
    {"s3.requests", "Requests sent to object storage, including retries."},
    {"s3.retries", "Requests to object storage that were repeated."},
    {"schedule.errors", "Times that a schedule was held, such as for a missing target."},
    {"schedule.missed", "Ticks of schedules dropped by their catch-up policy."},
    {"schedule.skipped", "Ticks of schedules dropped by their overlap policy."},
    {"schedule.started", "Invocations started by schedules."},
    {"scrub.bytes", "Bytes read by the scrubber."},
    {"scrub.corruptions", "Log streams and partitions that the scrubber found corrupt."},
    {"scrub.errors", "Visits of the scrubber that failed."},
    {"scrub.passes", "Passes of the scrubber, one per shard."},
    {"scrub.records_fetched", "Log records fetched from other nodes to replace corrupt ones."},
    {"scrub.repairs", "Corrupt log streams and partitions that have been repaired."},
    {"serverless.credential_failures",
     "Requests for AWS credentials or Google tokens that failed."},
    {"serverless.credential_fetches", "Times that AWS credentials or a Google token were fetched."},
    {"serverless.credential_rejections", "Calls whose credentials or token were refused."},
    {"serverless.lambda_calls", "Requests sent to Lambda."},
    {"serverless.lambda_compressions", "Requests to Lambda whose body was compressed."},
    {"serverless.lambda_errors", "Lambda calls that failed, except by throttling."},
    {"serverless.lambda_throttles", "Requests that Lambda refused with status 429."},
    {"snapshots.failed", "Checkpoints that failed, with their snapshot or the trim after it."},
    {"tls.handshakes.failed", "TLS handshakes of clients that failed."},
    {"trace.export.retries", "Requests to the trace collector that were repeated."},
    {R"(trace.spans.dropped{reason="export_failed"})", "Spans that were lost, by reason."},
    {R"(trace.spans.dropped{reason="queue_full"})"},
    {R"(trace.spans.dropped{reason="rejected"})"},
    {R"(trace.spans.dropped{reason="too_many_open"})"},
    {"trace.spans.exported", "Spans that the trace collector accepted."},
    {"wal.bytes", "Bytes written to the log's files."},
    {"wal.frames", "Records written to the log's files."},
    {"wal.syncs", "Syncs of the log's files."},
};

constexpr MetricInfo known_histograms[] = {
    {"ingress.answer", "Time from an ingress request to its response."},
    {"invocation.duration{}", "Time from when an invocation was due until it completed."},
    {"invoker.attempt", "The duration of attempts."},
    {"log.append", "Time until an appended record is durable on the leader's disk; sampled."},
    {"log.commit", "Time until an appended record is durable on a write quorum; sampled."},
    {"log.replication", "Time until another node acknowledges a batch of records as durable."},
    {"partition.takeover", "Time that a replica needed to take the lead, including replay."},
    {"processor.follower_lag", "The age of records when a follower applies them."},
    {"reads.wait", "Time that a follower read waited for its replica to catch up."},
    {"schedule.delay", "Time from a schedule's tick to the start of its invocation."},
    {"snapshot", "Time to checkpoint a partition and take its snapshot."},
    {"wal.sync", "Time to write and sync a batch of records."},
};

std::string_view help_of_metric(std::string_view name) {
  for (const std::span<const MetricInfo> catalog : {counter_catalog(), histogram_catalog()}) {
    const auto found = std::ranges::find_if(catalog, [name](const MetricInfo& info) {
      return info.name.substr(0, info.name.find('{')) == name;
    });
    if (found != catalog.end()) return found->help;
  }
  return {};
}

}  // namespace

std::span<const MetricInfo> counter_catalog() { return known_counters; }
std::span<const MetricInfo> histogram_catalog() { return known_histograms; }

std::string documented_prometheus(Sums sums) {
  for (const MetricInfo& counter : known_counters) {
    if (!counter.name.ends_with("{}")) sums.counts.try_emplace(std::string(counter.name));
  }
  for (const MetricInfo& histogram : known_histograms) {
    if (!histogram.name.ends_with("{}")) sums.spans.try_emplace(std::string(histogram.name));
  }
  // io::Trace cannot declare an empty histogram, so this one takes its handlers from a counter.
  constexpr std::string_view by_handler = "invocation.attempt_failures";
  for (const auto& [name, count] : sums.counts) {
    if (!name.starts_with(by_handler)) continue;
    sums.spans.try_emplace("invocation.duration" + name.substr(by_handler.size()));
  }
  return prometheus(sums, help_of_metric);
}

}  // namespace perdure::net
