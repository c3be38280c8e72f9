// The sweep of a scenario that has no procedure of its own. Its whole fault phase is the procedure,
// and its scheduled faults are the first ones.
#pragma once

#include <string>
#include <vector>

#include "sim/framework/scenario.h"

namespace perdure::sim {

// For a scenario that schedules no fault: the power loss or isolation of a node, or nothing.
faults::Schedule draw_first_fault(Dice dice, const std::vector<std::string>& nodes, Duration phase);

// Returns false after a finding. Precondition: the faults of `schedule` have begun just now.
bool sweep_fault_phase(Experiment& experiment, const std::vector<std::string>& nodes,
                       const faults::Schedule& schedule, Duration phase);

}  // namespace perdure::sim
