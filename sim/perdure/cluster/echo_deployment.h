// The handler Echo/echo, which a fault drill calls.
#pragma once

#include <optional>
#include <string>

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

// Returns the host that serves it, or nothing after a finding. If the workload has no such handler,
// this registers one. Precondition: the cluster is at rest.
std::optional<std::string> deploy_echo(Experiment& experiment, const Fleet& fleet);

}  // namespace perdure::sim
