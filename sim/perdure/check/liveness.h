// Checks that a cluster keeps serving while one of its parts stays sick, as in TigerBeetle's
// "Simulation Testing For Liveness". It sees what clients and operators see.
//
//     fault ─ settle ─► write more than the disks hold ─► replace replicas ─► quiet ─► end
//                     └── every ready node serves sends, queries and changes; the core is ready ──┘
//
// At the end, no leader has changed during the quiet time, the replicas of the sick node have been
// replaced where other nodes suffice, and status and metrics name that node and no other.
#pragma once

#include <functional>

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"
#include "sim/perdure/cluster/lasting_fault.h"

namespace perdure::sim {

// When the check ends, counted from the start of all faults.
Duration end_of_liveness_check(const LastingFaults& lasting);

// Call it just before Experiment::chaos(). The check begins at `lasting.alone_after`, and first
// calls `end_other_faults`. The lasting faults are repaired as it ends.
void check_liveness(Experiment& experiment, const Fleet& fleet, const FleetShape& shape,
                    const LastingFaults& lasting, Duration replace_after,
                    const std::function<void()>& end_other_faults);

}  // namespace perdure::sim
