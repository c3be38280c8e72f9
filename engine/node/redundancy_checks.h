// Connects shard 0 to cluster/copy_survey.h. All functions park.
#pragma once

#include "engine/node/shard.h"
#include "engine/ops/probes.h"

namespace perdure::node {

// Errors: conflict, if the node may hold a last copy; retry_later, while this node is starting.
Result<void> check_dispensable(Shard::Rooms& shard, NodeId node);
// The same for a node that is removed before it loses its vote in the metadata group.
Result<void> check_replaceable(Shard::Rooms& shard, NodeId node);

// Why it is not safe to lose another node.
ops::Reasons probe_safety(Shard::Rooms& shard);

// The first process of a node that replaces a lost disk is not ready until the copies of that disk
// are restored. An orchestrator thus waits before it takes the next node.
ops::Reasons why_still_restoring(Shard::Rooms& shard);

// Logs a warning at a start, if writes would stop without one of the nodes.
void warn_if_no_spare(Shard::Rooms& shard);

}  // namespace perdure::node
