#include "engine/cluster/takeover.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/base/check.h"

namespace perdure::cluster {

Failover::Failover(const Plan& plan, const std::vector<PlacedNode>& nodes) {
  const auto is_usable = [&nodes](NodeId node) {
    const auto found = std::ranges::find(nodes, node, &PlacedNode::id);
    return found != nodes.end() && found->use == NodeUse::usable && !found->is_disk_full;
  };
  for (const PlanLine& line : plan.lines) {
    if (line.frozen || !line.leader || is_usable(*line.leader)) continue;
    std::vector<NodeId> usable;
    std::ranges::copy_if(line.replicas, std::back_inserter(usable), is_usable);
    if (usable.empty()) continue;
    if (usable.size() > 1) {
      for (const NodeId node : usable) to_ask_[node].push_back(line.partition);
    }
    usable_[line.partition] = std::move(usable);
  }
}

void Failover::report(PartitionId partition, NodeId node, const ReplicaProgress& progress) {
  const auto asked = to_ask_.find(node);
  CHECK(asked != to_ask_.end());
  CHECK(usable_.contains(partition));
  reported_[partition].push_back(
      {.node = node, .applied = progress.applied, .laid_down = progress.laid_down});
}

Heirs Failover::candidates() const {
  Heirs candidates = usable_;
  for (const auto& [partition, replicas] : reported_) {
    candidates[partition] = able_to_go_on(replicas, lag_max);
  }
  CHECK(candidates.size() == usable_.size());
  return candidates;
}

bool is_leading(const std::optional<ReplicaProgress>& replica) { return replica && replica->leads; }

bool may_take_over(const std::optional<ReplicaProgress>& leader,
                   const std::optional<ReplicaProgress>& candidate) {
  if (!leader || !leader->leads) return true;
  // Behind the trim point it would first fetch a snapshot, however few records it lacks. It
  // may be unable to read an earlier loglet at all, since the leader no longer needs those nodes.
  return candidate && candidate->applied >= std::max(leader->trimmed, leader->inherited) &&
         candidate->applied.raw() + lag_max >= leader->applied.raw();
}

}  // namespace perdure::cluster
