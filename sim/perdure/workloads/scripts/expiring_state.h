// A cluster under faults whose objects have a time to live, which an operator sets, extends and
// removes while they are in use.
//
//     state-expired-early    state is gone before its time, or under a setting that was replaced
//     state-expired-locked   state vanished while an invocation held the object's lock
//     state-expired-partly   an object has lost some of its entries, but not all
//     state-not-expired      idle state outlives its time to live
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict expiring_state(const Config& config);

}  // namespace perdure::sim
