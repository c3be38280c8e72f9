#include "engine/node/handlers.h"

#include <algorithm>
#include <utility>

#include "engine/node/disk_watch.h"

namespace perdure::node {
namespace {

std::unexpected<Error> not_here() {
  return fail(Code::fenced, "the partition's leader is not on this shard");
}

std::unexpected<Error> disk_is_full(bool is_own) {
  return fail(Code::full, std::string(is_own ? "the disk of the partition's leader"
                                             : "a disk that replicates the partition") +
                              " is full; purge invocations, clear state, or add disk space");
}

// A record is stored in the tables, and in a log segment of up to twice its size.
constexpr std::uint64_t disk_bytes_per_record_byte = 3;
// With so many attempts waiting for disk space, or a quarter of all, no invocation starts.
constexpr std::size_t waiting_for_disk_max = 64;
constexpr Duration full_disk_pause = std::chrono::milliseconds(100);

}  // namespace

void InvokerHandlers::drop_partition(PartitionId partition) {
  std::erase_if(deferred_, [partition](const auto& entry) { return entry.second == partition; });
  invoker_.drop_partition(partition);
  if (ration_) ration_->drop_partition(partition);
  if (telemetry_) telemetry_->drop_partition(partition);
  report_backlog();
}

bool InvokerHandlers::are_many_waiting_for_disk() const {
  return ration_ &&
         ration_->refused() > std::min(waiting_for_disk_max, invoker_.attempts_that_fit() / 4);
}

processor::Handlers::Capacity InvokerHandlers::capacity() const {
  if (!is_paused_ && are_many_waiting_for_disk()) return {};  // take_turn() decides alone.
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
  hurry_if_it_frees_space(id);
  report_backlog();
  checkpointer_.look();
}

void InvokerHandlers::start_awaited(PartitionId partition, const wire::InvocationId& id) {
  if (is_paused_) return start(partition, id);
  if (ration_) ration_->favour(partition, id);
  invoker_.start_awaited(partition, id);
  hurry_if_it_frees_space(id);
  report_backlog();
  checkpointer_.look();
}

bool InvokerHandlers::start_if_place(PartitionId partition, const wire::InvocationId& id,
                                     std::string_view service, bool is_awaited) {
  if (ration_ && is_awaited) ration_->favour(partition, id);
  if (is_paused_ || (ration_ && ration_->has_written(id))) {
    start(partition, id);
    return true;
  }
  const bool has_place = invoker_.start_if_place(partition, id, service, is_awaited);
  report_backlog();
  checkpointer_.look();
  return has_place;
}

// Attempts that wait for disk space keep their slots until an invocation that resumes frees some.
Duration InvokerHandlers::take_turn(PartitionId partition, std::string_view service, bool has_scope,
                                    bool has_started) {
  if (are_many_waiting_for_disk()) {
    const bool may_resume = has_started && invoker_.queued() < invoker_.backlogs().places();
    return may_resume ? Duration() : full_disk_pause;
  }
  return invoker_.take_turn({.partition = partition,
                             .service = service,
                             .has_scope = has_scope,
                             .has_started = has_started});
}

std::size_t InvokerHandlers::lanes_of(const std::string& service) const {
  std::size_t lanes = 0;
  for (const auto& [partition, load] : flow_) {
    if (load.lanes_by_service != nullptr && load.lanes_by_service->contains(service))
      lanes += load.lanes_by_service->at(service);
  }
  return lanes;
}

std::map<std::string, std::size_t> InvokerHandlers::backlog_by_service() const {
  std::map<std::string, std::size_t> sizes;
  for (const auto& [name, service] : invoker_.backlogs().services()) sizes[name] = service.waiting;
  for (const auto& [partition, load] : flow_) {
    if (load.lanes_by_service == nullptr) continue;
    for (const auto& [name, lanes] : *load.lanes_by_service) sizes[name] += lanes;
  }
  return sizes;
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
  if (ration_) ration_->ended(change.id);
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

void InvokerHandlers::paused(const wire::InvocationId& id, const processor::PauseDetails& pause) {
  invoker_.failure_log().paused(
      id, pause.target, pause.last_failure ? pause.last_failure->message : "an operator paused it");
  if (telemetry_ && pause.last_failure)
    telemetry_->handlers().of(pause.target.service, pause.target.handler).paused();
}

Result<void> InvokerHandlers::check_disks(PartitionId partition, std::size_t bytes,
                                          bool is_new_work) const {
  if (cluster_ == nullptr) return {};
  if (bytes > 0) disk_watch_->note_write();
  const cluster::DiskLevel limit =
      is_new_work ? cluster::DiskLevel::full : cluster::DiskLevel::critical;
  const bool is_own = cluster_->disk().report.level >= limit ||
                      !cluster_->disk().fits(disk_bytes_per_record_byte * bytes);
  if (!is_own && cluster_->disk_level_of(partition) < limit) return {};
  return disk_is_full(is_own);
}

Result<void> InvokerHandlers::admit_step(PartitionId partition, const wire::InvocationId& id,
                                         std::size_t bytes, bool is_last) {
  if (cluster_ == nullptr) return {};
  disk_watch_->note_write();
  const cluster::DiskSpace& disk = cluster_->disk();
  if (!disk.fits(disk_bytes_per_record_byte * bytes)) return disk_is_full(/*is_own=*/true);
  const cluster::DiskLevel level = std::max(disk.report.level, cluster_->disk_level_of(partition));
  if (!disk.is_tight && level < cluster::DiskLevel::full) return {};

  // Each disk also stores the partitions that other nodes lead.
  const std::uint64_t shards = disk_watch_->shards();
  const std::uint64_t margin = disk.floor_bytes / shards / cluster_->replication().copies;
  // A burst of steps must not get far beyond a level before the next measurement.
  if (disk.is_tight &&
      unmeasured_bytes_ >
          std::max(disk.bytes_until_full() / disk_bytes_per_record_byte / shards, margin / 4))
    return fail(Code::retry_later, "the free space of the disk has not been measured yet");
  if (level >= cluster::DiskLevel::full) {
    if (!ration_) ration_.emplace();
    const cluster::DiskRation::Disk share{
        .is_critical = level == cluster::DiskLevel::critical,
        .margin_bytes = margin,
        .available_bytes = (disk.free_bytes - disk.dirty_bytes) / shards};
    if (!ration_->admit({.partition = partition, .id = id, .bytes = bytes, .is_last = is_last},
                        share, disk_watch_->now()))
      return disk_is_full(disk.is_full());
  }
  unmeasured_bytes_ += bytes;
  return {};
}

void InvokerHandlers::note_disk_measured() {
  unmeasured_bytes_ = 0;
  if (!ration_ || cluster_->disk().is_full()) return;
  const auto needs_full_disk = [this](const cluster::PlanLine& line) {
    return cluster_->disk_level_of(line.partition) >= cluster::DiskLevel::full;
  };
  if (std::ranges::none_of(cluster_->plan().lines, needs_full_disk)) ration_.reset();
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

bool PartitionJournal::has_lanes(const wire::InvocationId& id) {
  const std::shared_ptr<processor::Partition> partition = partitions_.find_for(id);
  return partition && partition->features() >= wire::release_6;
}

Result<invoker::Replay> PartitionJournal::read_small(const wire::InvocationId& id,
                                                     const wire::SelectState& select) {
  const std::shared_ptr<processor::Partition> partition = partitions_.find_for(id);
  if (!partition) return not_here();
  return partition->small_replay(id, select);
}

bool PartitionJournal::record_failure(const wire::InvocationId& id, wire::AttemptError error) {
  const std::shared_ptr<processor::Partition> partition = partitions_.find_for(id);
  return partition && partition->record_failure({.id = id, .error = std::move(error)}).has_value();
}

}  // namespace perdure::node
