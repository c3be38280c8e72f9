// The scenario `contract`. Settings are changed and read back under faults. Once the cluster is at
// rest again, all cases of cases.h run side by side.
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim::contract {

struct Coverage;

Verdict run_contract(const Config& config);
Verdict run_contract(const Config& config, Coverage& coverage);  // adds to it

}  // namespace perdure::sim::contract
