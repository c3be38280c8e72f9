#include "engine/replica/snapshot_sources.h"

#include <algorithm>
#include <vector>

#include "engine/base/probe.h"
#include "engine/cluster/progress.h"
#include "engine/replica/replicas.h"

namespace perdure::replica {
namespace {

constexpr Duration source_timeout = std::chrono::seconds(1);

std::set<NodeId> ask_for_checkpoints(const ReplicaNeeds& needs, PartitionId id, Lsn applied,
                                     Lsn wanted) {
  std::set<NodeId> found;
  const cluster::PlanLine* const line = needs.state.line_of(id);
  for (const NodeId node : line == nullptr ? std::vector<NodeId>() : line->replicas) {
    const auto shard = needs.state.shard_of(node, id);
    if (!shard || node == needs.layout.node) continue;
    const auto progress = cluster::ask_progress(needs.rpc, *shard, id,
                                                needs.world.fibers.now() + source_timeout, wanted);
    if (progress && progress->laid_down > applied) found.insert(node);
  }
  return found;
}

}  // namespace

std::set<NodeId> find_checkpoints_beyond(const ReplicaNeeds& needs, PartitionId id, Lsn applied) {
  return ask_for_checkpoints(needs, id, applied, Lsn(0));
}

bool can_skip_unreadable_log(const ReplicaNeeds& needs, PartitionId id, Lsn applied) {
  const auto is_absent = [](const log::Candidate& server) {
    return !server.alive || server.state == log::StorageState::gone;
  };
  const bool can = std::ranges::any_of(needs.state.log_servers(), is_absent) &&
                   !ask_for_checkpoints(needs, id, applied, applied.next()).empty();
  PROBE_IF(can, "replica.skipped_unreadable_log");
  return can;
}

}  // namespace perdure::replica
