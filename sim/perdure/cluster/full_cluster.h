// A cluster whose own data fills every disk, and an operator who follows the manual
// (docs/user/recovery.md, "A full disk") without enlarging one.
#pragma once

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

// Sends calls of Echo/echo until they are refused, and purges them with a job. All nodes must then
// be ready again, and accept calls. Returns false after a finding: liveness.purge or disk-reserve.
bool recovers_by_purge(Experiment& experiment, const Fleet& fleet);

}  // namespace perdure::sim
