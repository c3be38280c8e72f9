// An orchestrator that replaces the disks of three nodes in turn, as docs/user/recovery.md allows.
#pragma once

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

// Takes each disk as soon as the nodes say that it may: the first when one reports "safe", and the
// others either then or when all are ready. The cluster must be able to lose a disk, and have no
// frozen partition. Returns false after a finding.
bool survives_disk_rotation(Experiment& experiment, const Fleet& fleet);

}  // namespace perdure::sim
