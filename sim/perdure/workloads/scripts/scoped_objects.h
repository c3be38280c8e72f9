// A cluster under faults with one client per scope. All clients use the same object keys, workflow
// keys and idempotency keys.
//
//     scope-isolation   a client saw state, a promise or a result that is not its own, or lost its
//     own liveness.stuck    an object was blocked by the lock of its namesake in another scope
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict scoped_objects(const Config& config);

}  // namespace perdure::sim
