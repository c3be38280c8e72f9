#include "engine/node/handlers.h"

#include <algorithm>
#include <utility>

#include "engine/node/disk_watch.h"

namespace perdure::node {
namespace {

std::unexpected<Error> not_here() {
  return fail(Code::fenced, "the partition's leader is not on this shard");
}

}  // namespace

void InvokerHandlers::drop_partition(PartitionId partition) {
  std::erase_if(deferred_, [partition](const auto& entry) { return entry.second == partition; });
  invoker_.drop_partition(partition);
  if (telemetry_) telemetry_->drop_partition(partition);
  report_backlog();
}

processor::Handlers::Capacity InvokerHandlers::capacity() const {
  std::size_t limit = invoker_.attempts_that_fit();
  // The invoker keeps a reserve for other deployments (invoker/shares.h). The reserve for other
  // scopes must come on top of it, or a scope of the same deployment could not use it.
  const std::size_t deployments = schemas_ ? schemas_->current().deployments.size() : 0;
  if (deployments > 1) {
    const std::size_t reserve = std::max(limit / 9 + 1, std::min(deployments - 1, limit / 4));
    limit -= std::min(reserve, limit - 1);
  }
  const std::size_t used = invoker_.in_flight() + invoker_.queued();
  return {.limit = limit,
          .used = is_paused_ || invoker_.is_saturated() ? std::max(used, limit) : used,
          .dispatched = invoker_.queued_dispatched()};
}

void InvokerHandlers::start_dispatched(PartitionId partition, const wire::InvocationId& id) {
  if (is_paused_) return start(partition, id);
  invoker_.start_dispatched(partition, id);
  report_backlog();
  checkpointer_.look();
}

void InvokerHandlers::start_awaited(PartitionId partition, const wire::InvocationId& id) {
  if (is_paused_) return start(partition, id);
  invoker_.start_awaited(partition, id);
  report_backlog();
  checkpointer_.look();
}

void InvokerHandlers::report_flow(PartitionId partition, const FlowLoad& load) {
  lanes_ += load.lanes;
  lanes_ -= std::exchange(flow_[partition], load).lanes;
}

processor::Handlers::FlowLoad InvokerHandlers::flow_load() const {
  FlowLoad sum;
  for (const auto& [partition, load] : flow_) {
    sum.waiting += load.waiting;
    sum.lanes += load.lanes;
    sum.slots += load.slots;
    sum.permit_requests += load.permit_requests;
  }
  return sum;
}

void InvokerHandlers::begin_trace(const std::string& schedule, wire::ScheduledRun& run) {
  if (telemetry_)
    run.traceparent =
        telemetry_->begin_trace({run.id, run.target, {wire::TriggerKind::schedule, schedule}});
}

void InvokerHandlers::completed(const processor::Completed& change) {
  if (!telemetry_) return;
  using telemetry::InvokedBy;
  const processor::Origin& origin = change.origin;
  telemetry_->completed({.id = change.id,
                         .service = change.service,
                         .handler = change.handler,
                         .key = origin.key,
                         .trace_context = origin.traceparent,
                         .invoked_by = !origin.caller        ? InvokedBy::ingress
                                       : origin.caller_waits ? InvokedBy::call
                                                             : InvokedBy::send,
                         .caller = origin.caller.value_or(wire::InvocationId()),
                         .created = origin.created,
                         .due = origin.due,
                         .failure = std::get_if<wire::Failure>(&change.outcome)});
}

Result<void> InvokerHandlers::check_disks(PartitionId partition, std::size_t bytes,
                                          bool is_new_work) const {
  if (cluster_ == nullptr) return {};
  if (bytes > 0) disk_watch_->note_write();
  const cluster::DiskLevel limit =
      is_new_work ? cluster::DiskLevel::full : cluster::DiskLevel::critical;
  // A record is stored in the tables, and in a log segment of up to twice its size.
  const bool is_own = cluster_->disk().report.level >= limit || !cluster_->disk().fits(3 * bytes);
  if (!is_own && cluster_->disk_level_of(partition) < limit) return {};
  return fail(Code::full, std::string(is_own ? "the disk of the partition's leader"
                                             : "a disk that replicates the partition") +
                              " is full; purge invocations, clear state, or add disk space");
}

void InvokerHandlers::set_paused(bool paused) {
  is_paused_ = paused;
  if (paused) return;
  for (const auto& [id, partition] : std::exchange(deferred_, {})) invoker_.start(partition, id);
}

Result<invoker::Replay> PartitionJournal::read(const wire::InvocationId& id,
                                               std::uint64_t state_bytes_max) {
  const std::shared_ptr<processor::Partition> partition = partitions_.find_for(id);
  if (!partition) return not_here();
  return partition->replay(id, state_bytes_max);
}

Result<invoker::Replay> PartitionJournal::read_selected(const wire::InvocationId& id,
                                                        std::uint64_t /*state_bytes_max*/,
                                                        const wire::SelectState& select) {
  const std::shared_ptr<processor::Partition> partition = partitions_.find_for(id);
  if (!partition) return not_here();
  return partition->replay_beginning(id, select);
}

Result<std::string> PartitionJournal::read_piece(const wire::InvocationId& id,
                                                 wire::JournalRest& rest) {
  const std::shared_ptr<processor::Partition> partition = partitions_.find_for(id);
  if (!partition) return not_here();
  return partition->journal_piece(id, rest);
}

Result<void> PartitionJournal::propose(const wire::InvocationId& id,
                                       std::vector<wire::Command>&& commands) {
  const std::shared_ptr<processor::Partition> partition = partitions_.find_for(id);
  if (!partition) return not_here();
  TRY_VOID(partition->propose(id, std::move(commands)));
  return {};
}

bool PartitionJournal::records_failures(const wire::InvocationId& id) {
  const std::shared_ptr<processor::Partition> partition = partitions_.find_for(id);
  return partition && partition->features() >= wire::release_4;
}

bool PartitionJournal::record_failure(const wire::InvocationId& id, wire::AttemptError error) {
  const std::shared_ptr<processor::Partition> partition = partitions_.find_for(id);
  return partition && partition->record_failure({.id = id, .error = std::move(error)}).has_value();
}

}  // namespace perdure::node
