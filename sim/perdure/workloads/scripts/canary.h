// A cluster under faults with two deployments of the same services. An operator changes the share
// of the newer one, and rolls it back, while clients call them.
//
//     canary-moved-invocation   an invocation began on one deployment and ended on the other
//     canary-wrong-handler      a handler that only one side has did not run there
//     canary-key-moved          a key changed sides under one share, or left the canary as it grew
//     canary-wrong-share        a side received invocations outside its share, or none within it
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict canary(const Config& config);

}  // namespace perdure::sim
