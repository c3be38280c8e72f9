// Checks every change of a node's number of shards against the durable bytes of its disk. A wrong
// step loses data only if the power fails at that moment, so it is reported when it is taken.
//
//   log-disk   When the marker is replaced, the new streams durably hold the records, seals, trim
//              points and empty loglets of the old ones, each in the stream of its partition.
//              No member of the cluster runs a release that would refuse the new marker.
//              A stream is removed only if the durable marker does not name it.
//              A node has a stream for each shard, or has said why not. On an undamaged disk the
//              reason is never a copy that differs.
#pragma once

#include "sim/framework/world/universe.h"

namespace perdure::sim {

// For the rest of the run, and for all hosts that run node_guest().
void check_resharding(Universe& universe);

}  // namespace perdure::sim
