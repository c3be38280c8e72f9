// engine/cluster/removal.h
//
// Whether a replica or a node may be removed without losing data.  Decisions without I/O: the
// controller asks about replicas, and `perdure cluster remove` about nodes.
//
// A replica is removed only when everything that is trimmed from the log is checkpointed by as many
// that stay as there are copies, and by at least two (or the only one).  One of them must have it
// in both of its snapshots.  A node is removed only when it has no replica, no open loglet, and
// cannot hold the last copy of a record.
//
// Fixtures: tests/engine/cluster/removal.
#pragma once

#include <optional>
#include <vector>

#include "engine/cluster/plan.h"
#include "engine/cluster/progress.h"
#include "engine/log/chain.h"
#include "engine/membership/nodes.h"

namespace perdure::cluster {

// Whether a change of placement removes a replica that may still have data.  Replicas on removed
// nodes have none, so a change that drops only those needs no further check.
bool removes_live_replica(const PlanLine& before, const PlanLine& after, const membership::Nodes&);

// One entry for each of some replicas; it is absent for a replica that did not answer.
using Reports = std::vector<std::optional<ReplicaProgress>>;

// The LSN up to which the log may have been trimmed, which the replicas that stay must therefore
// have checkpointed. `staying` includes the leader.
Lsn checkpoint_needed(const ReplicaProgress& leader, const Reports& staying,
                      const Reports& leaving);
// Whether the older snapshot of some replica reaches that LSN. The one that trimmed may be leaving.
bool has_fallback(const Reports& staying, Lsn needed);
bool may_remove_replicas(const ReplicaProgress& leader, const Reports& staying,
                         const Reports& leaving = {}, std::size_t copies = 2);

// Whether a drained node has nothing left to do: no replica, and no log is written to it.  What
// it has of logs that are sealed, others are given copies of, if another node is left that has it.
// Error: conflict, with what it has.
Result<void> check_drained(NodeId, const membership::Nodes&, const Plan&,
                           const std::vector<log::Chain>&);

}  // namespace perdure::cluster
