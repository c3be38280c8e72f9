// The handlers that a fault drill calls. Echo/echo may be the workload's own. Drill/step runs a
// closure of a second, on a host that no fault hits, and logs `drill.step.began`.
#pragma once

#include <optional>
#include <string>

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

// Returns the host that serves Echo/echo, or nothing after a finding. Precondition: the cluster is
// at rest.
std::optional<std::string> deploy_for_drill(Experiment& experiment, const Fleet& fleet);

}  // namespace perdure::sim
