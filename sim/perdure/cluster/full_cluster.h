// A cluster whose own data fills every disk, and an operator who follows the manual
// (docs/user/recovery.md, "A full disk") without enlarging one.
#pragma once

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"
#include "sim/perdure/cluster/small_disks.h"

namespace perdure::sim {

// Sends calls of Echo/echo until they are refused, and purges them with a job. All nodes must then
// be ready again, and accept calls. Returns false after a finding: liveness.purge or disk-reserve.
bool recovers_by_purge(Experiment& experiment, const Fleet& fleet);

// Amid other faults, the disks only fill up. The client stops then, or after `lasts`.
void start_filling(Experiment& experiment, const Fleet& fleet, SmallDisks& disks, Duration lasts);

}  // namespace perdure::sim
