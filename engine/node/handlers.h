// engine/node/handlers.h
//
// Between the processor and the invoker, who do not know each other: what the tables want
// becomes attempts, what attempts propose becomes records.
#pragma once

#include <map>

#include "engine/invoker/invoker.h"
#include "engine/processor/needs.h"
#include "engine/replica/checkpointer.h"
#include "engine/routing/partitions.h"
#include "engine/telemetry/telemetry.h"

namespace perdure::node {

// The processor's Handlers.
class InvokerHandlers final : public processor::Handlers {
 public:
  InvokerHandlers(invoker::Invoker& invoker, replica::Checkpointer& checkpointer,
                  telemetry::Telemetry* telemetry = nullptr)
      : invoker_(invoker), checkpointer_(checkpointer), telemetry_(telemetry) {}

  void start(PartitionId partition, const wire::InvocationId& id) override {
    if (is_paused_) {
      deferred_.insert_or_assign(id, partition);
    } else {
      invoker_.start(partition, id);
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
  void drop_partition(PartitionId partition) override;

  // While the cluster is paused, invocations wait here instead of starting.
  void set_paused(bool paused);
  // The number of invocations that run, or wait for an attempt.
  std::size_t backlog() const { return invoker_.backlog() + deferred_.size(); }

 private:
  void report_backlog() {
    if (telemetry_) telemetry_->set_backlog(backlog());
  }

  invoker::Invoker& invoker_;
  replica::Checkpointer& checkpointer_;
  telemetry::Telemetry* const telemetry_;
  bool is_paused_ = false;
  std::map<wire::InvocationId, PartitionId> deferred_;
};

// The invoker's Journal.
class PartitionJournal final : public invoker::Journal {
 public:
  explicit PartitionJournal(routing::Partitions& partitions) : partitions_(partitions) {}

  Result<invoker::Replay> read(const wire::InvocationId&, std::uint64_t state_bytes_max) override;
  Result<invoker::Replay> read_selected(const wire::InvocationId&, std::uint64_t state_bytes_max,
                                        const wire::SelectState&) override;
  Result<void> propose(const wire::InvocationId&, std::vector<wire::Command>&&) override;
  bool records_failures(const wire::InvocationId&) override;
  bool record_failure(const wire::InvocationId&, wire::AttemptError) override;

 private:
  routing::Partitions& partitions_;
};

}  // namespace perdure::node
