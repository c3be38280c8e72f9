// Where a failing run first departs from the same run without its last fault.
//
// A fault shifts the time of nearly everything after it, so times are not compared. A run departs
// with the first log event or client operation that the other run does not have at all.
#pragma once

#include <cstdint>

#include "sim/framework/trace/story.h"

namespace perdure::sim::trace {

// Sets About::departure and About::departs_at of `failing`. `fault` is the number of the entry in
// `failing` that shows the fault which `without` lacks.
void add_departure(Story& failing, std::uint64_t fault, const Story& without);

}  // namespace perdure::sim::trace
