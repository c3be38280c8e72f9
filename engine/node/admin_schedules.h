// Reads schedules for the admin API from the leaders of their partitions, as SQL does.
#pragma once

#include "engine/admin/schedules.h"
#include "engine/cluster/cluster_state.h"
#include "engine/io/fibers.h"
#include "engine/processor/needs.h"
#include "engine/query/source.h"

namespace perdure::node {

class AdminSchedules final : public admin::Schedules {
 public:
  AdminSchedules(io::Fibers& fibers, query::Source& source, const cluster::ClusterState& state,
                 processor::Handlers* handlers = nullptr)
      : fibers_(fibers), source_(source), state_(state), handlers_(handlers) {}

  bool is_enabled() const override;
  Result<std::optional<Stored>> get(std::string_view name, Instant deadline) override;
  Result<std::vector<wire::ScheduleRow>> list(Instant deadline) override;
  Result<std::size_t> prepare_to_create(std::string_view name, Instant deadline) override;
  void begin_trace(const std::string& schedule, wire::ScheduledRun& run) override {
    if (handlers_ != nullptr) handlers_->begin_trace(schedule, run);
  }

 private:
  PartitionId partition_of(std::string_view name) const;
  Result<std::optional<std::string>> read(PartitionId partition, std::string_view key,
                                          Instant deadline);
  Result<void> read_all(PartitionId partition, Instant deadline,
                        std::vector<wire::ScheduleRow>& rows);

  io::Fibers& fibers_;
  query::Source& source_;
  const cluster::ClusterState& state_;
  processor::Handlers* const handlers_;
};

}  // namespace perdure::node
