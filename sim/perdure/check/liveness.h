// Checks that a cluster keeps serving while one of its parts stays sick, as in TigerBeetle's
// "Simulation Testing For Liveness". It sees what clients and operators see.
//
//     fault ─ settle ─► write more than the disks hold ─► replace replicas ─► quiet ─► end
//                     └── every ready node serves sends, queries and changes; the core is ready ──┘
//
// At the end, no leader has changed during the quiet time, the replicas of the sick node have been
// replaced where other nodes suffice, and status and metrics name that node and no other.
#pragma once

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"
#include "sim/perdure/cluster/lasting_fault.h"

namespace perdure::sim {

// How long the check takes, if it begins that long after the other faults.
Duration liveness_check_time(Duration from);

// Call it just before Experiment::chaos(). It ends those faults at `lasting.from`, injects these,
// and returns the time at which they and the checks end. The experiment must not heal before.
Nanos check_liveness(Experiment& experiment, const Fleet& fleet, const FleetShape& shape,
                     const LastingFaults& lasting, Duration replace_after);

}  // namespace perdure::sim
