#include "engine/cluster/takeover.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/base/check.h"

namespace perdure::cluster {

Failover::Failover(const Plan& plan, const std::vector<PlacedNode>& nodes) {
  const auto can_lead = [&nodes](NodeId node) {
    const auto found = std::ranges::find(nodes, node, &PlacedNode::id);
    return found != nodes.end() && found->use == NodeUse::usable && !found->is_disk_full;
  };
  const auto is_draining = [&nodes](NodeId node) {
    const auto found = std::ranges::find(nodes, node, &PlacedNode::id);
    return found != nodes.end() && found->use == NodeUse::draining;
  };
  for (const PlanLine& line : plan.lines) {
    if (line.frozen || !line.leader || can_lead(*line.leader)) continue;
    std::vector<NodeId> asked;
    std::ranges::copy_if(line.replicas, std::back_inserter(asked), can_lead);
    if (!asked.empty()) usable_[line.partition] = asked;
    const std::size_t usable = asked.size();
    std::ranges::copy_if(line.replicas, std::back_inserter(asked), is_draining);
    if (asked.size() == usable && usable == 1) continue;
    for (const NodeId node : asked) to_ask_[node].push_back(line.partition);
  }
}

void Failover::report(PartitionId partition, NodeId node, const ReplicaProgress& progress) {
  CHECK(to_ask_.contains(node));
  // A handover from a draining leader waits for its successor anyway.
  if (progress.leads && !is_usable(partition, node)) return;
  reported_[partition].push_back(
      {.node = node, .applied = progress.applied, .laid_down = progress.laid_down});
}

Heirs Failover::candidates() const {
  Heirs candidates = usable_;
  for (const auto& [partition, replicas] : reported_) {
    std::vector<NodeId> able = able_to_go_on(replicas, lag_max);
    const auto is_draining = [this, of = partition](NodeId node) { return !is_usable(of, node); };
    if (!std::ranges::all_of(able, is_draining)) std::erase_if(able, is_draining);
    candidates[partition] = std::move(able);
  }
  return candidates;
}

bool Failover::is_usable(PartitionId partition, NodeId node) const {
  const auto found = usable_.find(partition);
  return found != usable_.end() && std::ranges::count(found->second, node) > 0;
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
