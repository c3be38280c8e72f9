// The end of a run of servers, once its workload has finished. Call these in order, between events,
// and let the workload read its data back after the restart.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/perdure/model/timeline.h"

namespace perdure::sim {

// Returns false after a finding: memory-remains or work-remains. `timeline` may be null.
bool leaves_nothing_undone(Experiment& experiment, const std::vector<Host*>& nodes,
                           const Timeline* timeline);

// Cuts the power of all nodes. Some also lose their tables, or their newest snapshots.
void restart_from_disks(Experiment& experiment, const std::vector<Host*>& nodes);

// debt-remains. Up to `abandoned` invocations may wait for ever.
void check_for_leaked_rows(Experiment& experiment, const std::vector<Host*>& nodes,
                           std::uint64_t abandoned);

}  // namespace perdure::sim
