// What a healthy cluster must do once its work is done. Most of it is best effort under faults, so
// no earlier check can require it.
//
//     log-freed     After two checkpoints, every copy of the log is trimmed.
//     files-remain  No node keeps files that it does not need (resources.h).
//     idle-health   Every node sees every node as alive, and none logs a warning meanwhile.
#pragma once

#include <vector>

#include "sim/framework/scenario.h"

namespace perdure::sim {

// The cluster must be at rest. This trims its logs, so it comes after all other checks.
// The run has flipped bits on the host `corrupted`, which may be null. If it `helps`, the check
// asks for the checkpoints; otherwise the nodes must free their disks by themselves, which takes
// longer.
void check_idle_cluster(Experiment& experiment, const std::vector<Host*>& nodes,
                        const Host* corrupted, bool helps);

// A log is not trimmed beyond a snapshot while that is uploaded and read back, at its shard's part
// of the bandwidth.
Nanos longest_snapshot_upload(const std::vector<Host*>& nodes);

}  // namespace perdure::sim
