// Asks the other replicas of a partition whether they can help one that is behind. These park.
#pragma once

#include <set>

#include "engine/base/ids.h"
#include "engine/replica/replica.h"

namespace perdure::replica {

std::set<NodeId> find_checkpoints_beyond(const ReplicaNeeds& needs, PartitionId id, Lsn applied);

// For a replica that cannot read its next record. If log servers are absent, it may never be able
// to, and the leader does not trim the log without it. The others are then asked to checkpoint.
bool can_skip_unreadable_log(const ReplicaNeeds& needs, PartitionId id, Lsn applied);

}  // namespace perdure::replica
