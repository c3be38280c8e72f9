// engine/cluster/takeover.h
//
// Which replica may become a partition's leader.  Decisions without I/O; the controller gathers
// the progress of the replicas.  A wrong answer costs availability, never data: a new leader seals
// the log and replays it before it serves.
//
//     failover   the leader is unavailable or draining: usable replicas that can continue without
//                fetching a snapshot (able_to_go_on in plan.h), or else draining ones that can;
//                all usable ones if none answers
//     handover   the leader is serving: only a replica that has nearly caught up with it
//
// Fixtures: tests/engine/cluster/takeover.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "engine/cluster/plan.h"
#include "engine/cluster/progress.h"

namespace perdure::cluster {

inline constexpr std::uint64_t lag_max = 1000;  // records that a new leader may be behind

class Failover {
 public:
  Failover(const Plan& plan, const std::vector<PlacedNode>& nodes);

  // The replicas whose progress matters: those of partitions with more than one candidate.
  const std::map<NodeId, std::vector<PartitionId>>& to_ask() const { return to_ask_; }
  void report(PartitionId partition, NodeId node, const ReplicaProgress& progress);
  // For each partition that needs a new leader and has a candidate.
  Heirs candidates() const;

 private:
  bool is_usable(PartitionId partition, NodeId node) const;

  Heirs usable_;
  std::map<NodeId, std::vector<PartitionId>> to_ask_;
  std::map<PartitionId, std::vector<Reached>> reported_;
};

// Whether a replica is leading.  Absent progress, here and below: it is dead or did not answer.
bool is_leading(const std::optional<ReplicaProgress>& replica);

// A leader that is not leading is not waited for.
bool may_take_over(const std::optional<ReplicaProgress>& leader,
                   const std::optional<ReplicaProgress>& candidate);

}  // namespace perdure::cluster
