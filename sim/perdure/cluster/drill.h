// A fault drill: one fault hits a cluster that is at rest, so all that follows has a known cause.
//
//     measure latency ─► ask whether it is safe ─► fault, under load ─► heal ─► measure again
//
// The drill sees what clients and operators see, and checks the five properties of
// docs/design/simulator.md.
#pragma once

#include "sim/framework/scenario.h"
#include "sim/perdure/check/true_time.h"
#include "sim/perdure/cluster/checked_cluster.h"
#include "sim/perdure/cluster/drill_plan.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

// Runs between events until the cluster has recovered, and returns false after a finding.
bool passes_drill(Experiment& experiment, const Fleet& fleet, const FleetShape& shape,
                  TrueTime& true_time, DrillPlan plan);
// The same with the seed's plan, once in a run. With `copied_bytes`, the plan is to copy that much.
bool passes_drawn_drill(Experiment& experiment, const CheckedCluster& cluster, TrueTime& true_time,
                        std::size_t copied_bytes = 0);

bool has_drill(Experiment& experiment);
// Makes the run count in the share of each property, also where it has not evaluated that.
void add_property_marks(Verdict& verdict);

}  // namespace perdure::sim
