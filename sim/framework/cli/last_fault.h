// Compares a failing run with the same run without its last fault.
#pragma once

#include "sim/framework/cli/one_seed.h"
#include "sim/framework/trace/story.h"

namespace perdure::sim::cli {

// Adds the departure (trace/departure.h) to the trace of `seed`, if that is a failing schedule or
// branch. A seed draws its faults itself, so none of them can be left out.
void compare_without_last_fault(const OneSeed& seed, trace::Story& story);

}  // namespace perdure::sim::cli
