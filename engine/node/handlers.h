// engine/node/handlers.h
//
// Between the processor and the invoker, who do not know each other: what the tables want
// becomes attempts, what attempts propose becomes records.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "engine/base/usage.h"
#include "engine/cluster/cluster_state.h"
#include "engine/cluster/disk_ration.h"
#include "engine/invoker/invoker.h"
#include "engine/processor/needs.h"
#include "engine/replica/checkpointer.h"
#include "engine/routing/partitions.h"
#include "engine/telemetry/telemetry.h"

namespace perdure::node {

class DiskWatch;

// The processor's Handlers.
class InvokerHandlers final : public processor::Handlers {
 public:
  InvokerHandlers(invoker::Invoker& invoker, replica::Checkpointer& checkpointer,
                  telemetry::Telemetry* telemetry = nullptr, invoker::Schemas* schemas = nullptr)
      : invoker_(invoker), checkpointer_(checkpointer), telemetry_(telemetry), schemas_(schemas) {}

  void start(PartitionId partition, const wire::InvocationId& id) override {
    if (is_paused_) {
      deferred_.insert_or_assign(id, partition);
    } else {
      invoker_.start(partition, id);
      hurry_if_it_frees_space(id);
    }
    report_backlog();
    checkpointer_.look();
  }
  void stored(const wire::InvocationId& id, std::uint32_t first, std::string_view frames) override {
    if (telemetry_) telemetry_->stored(id, frames);
    invoker_.stored(id, first, frames);
    checkpointer_.look();
  }
  void stop(const wire::InvocationId& id) override {
    if (is_paused_) deferred_.erase(id);
    if (ration_) ration_->stopped(id);
    invoker_.stop(id);
    report_backlog();
    checkpointer_.look();
  }
  bool ask_to_pause(const wire::InvocationId& id) override { return invoker_.ask_to_pause(id); }
  void take_pause_back(const wire::InvocationId& id) override { invoker_.take_pause_back(id); }
  void applied(const wire::InvocationId& id) override {
    invoker_.applied(id);
    report_backlog();
  }
  void completed(const processor::Completed& change) override;
  void paused(const wire::InvocationId& id, const processor::PauseDetails& pause) override;
  void drop_partition(PartitionId partition) override;
  void begin_trace(const std::string& schedule, wire::ScheduledRun& run) override;

  const wire::Schema* schema() override { return schemas_ ? &schemas_->current() : nullptr; }
  const wire::EffectiveOptions* handler_defaults() const override { return &defaults_; }
  void set_handler_defaults(const wire::EffectiveOptions& defaults) { defaults_ = defaults; }
  Result<void> catch_up_schema(Instant deadline) override {
    return schemas_ ? schemas_->catch_up(deadline) : Result<void>();
  }
  Result<void> wait_for_schema(std::uint64_t version, Instant deadline) override {
    return schemas_ ? schemas_->reached(version, deadline)
                    : Handlers::wait_for_schema(version, deadline);
  }
  Capacity capacity() const override;
  void start_dispatched(PartitionId partition, const wire::InvocationId& id) override;
  void start_awaited(PartitionId partition, const wire::InvocationId& id) override;
  bool suspend_if_idle(const wire::InvocationId& id, Instant before) override {
    return invoker_.suspend_if_idle(id, before);
  }
  void report_flow(PartitionId partition, const FlowLoad& load) override;
  FlowLoad flow_load() const;  // of all partitions that this shard leads
  bool is_backlog_contended() const override {
    return !is_paused_ && invoker_.is_backlog_contended();
  }
  bool start_if_place(PartitionId partition, const wire::InvocationId& id, std::string_view service,
                      bool is_awaited) override;
  Duration take_turn(PartitionId partition, std::string_view service, bool has_scope,
                     bool has_started) override;

  // While the cluster is paused, invocations wait here instead of starting.
  void set_paused(bool paused);
  bool is_cluster_paused() const override { return is_paused_; }
  void watch_disks(const cluster::ClusterState& state, DiskWatch& watch) {
    cluster_ = &state;
    disk_watch_ = &watch;
  }
  Result<void> check_disks(PartitionId partition, std::size_t bytes,
                           bool is_new_work) const override;
  Result<void> admit_step(PartitionId partition, const wire::InvocationId& id, std::size_t bytes,
                          bool is_last) override;
  void note_disk_measured();
  // The number of invocations that run, or wait for an attempt.
  std::size_t backlog() const { return invoker_.backlog() + deferred_.size(); }
  // The lanes of flow control. Each takes as much memory as two invocations of the backlog.
  std::size_t lanes() const { return lanes_; }
  std::size_t lanes_of(const std::string& service) const;
  // Each service's lanes and waiting invocations, as far as they are counted (invoker/backlogs.h).
  std::map<std::string, std::size_t> backlog_by_service() const;

 private:
  void hurry_if_it_frees_space(const wire::InvocationId& id) {
    if (ration_ && ration_->has_written(id)) invoker_.hurry(id);
  }
  bool are_many_waiting_for_disk() const;
  void report_backlog() {
    if (telemetry_) telemetry_->set_backlog(backlog());
  }

  invoker::Invoker& invoker_;
  replica::Checkpointer& checkpointer_;
  telemetry::Telemetry* const telemetry_;
  invoker::Schemas* const schemas_;
  const cluster::ClusterState* cluster_ = nullptr;
  DiskWatch* disk_watch_ = nullptr;
  wire::EffectiveOptions defaults_;
  std::map<PartitionId, FlowLoad> flow_;
  std::size_t lanes_ = 0;
  bool is_paused_ = false;
  Usage<"node.deferred_starts", std::map<wire::InvocationId, PartitionId>> deferred_;
  std::optional<cluster::DiskRation> ration_;  // while a disk is full
  std::uint64_t unmeasured_bytes_ = 0;         // of steps, while space is tight
};

// The invoker's Journal.
class PartitionJournal final : public invoker::Journal {
 public:
  explicit PartitionJournal(routing::Partitions& partitions) : partitions_(partitions) {}

  Result<invoker::Replay> read(const wire::InvocationId&, std::uint64_t state_bytes_max) override;
  Result<std::string> read_piece(const wire::InvocationId&, wire::JournalRest& rest) override;
  Result<invoker::Replay> read_selected(const wire::InvocationId&, std::uint64_t state_bytes_max,
                                        const wire::SelectState&) override;
  Result<void> propose(const wire::InvocationId&, std::vector<wire::Command>&&) override;
  bool records_failures(const wire::InvocationId&) override;
  bool record_failure(const wire::InvocationId&, wire::AttemptError) override;
  bool has_lanes(const wire::InvocationId&) override;
  Result<invoker::Replay> read_small(const wire::InvocationId&, const wire::SelectState&) override;

 private:
  routing::Partitions& partitions_;
};

}  // namespace perdure::node
