// A cluster under faults that runs only the workload of flow_workload.h. Besides the checks of that
// workload and of every cluster:
//
//     debt-remains     a waiting row, slot, permit or rate counter is left when all work is done
//     memory-remains   the same in the memory of a leader
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict flow_control(const Config& config);

}  // namespace perdure::sim
