// Purges an invocation of a cluster at rest, and searches all files for its input once the time of
// the setting `erase-within` has passed.
#pragma once

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

// Runs between events, in the seeds in which that time is short. False after a finding.
bool erases_purged_input(Experiment& experiment, const Fleet& fleet);

}  // namespace perdure::sim
