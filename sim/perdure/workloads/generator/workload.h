// The scenario `generated`: a drawn application on the cluster harness.
//
//     draw.h ─► Application ─┬─► endpoint.h, program.h   its handlers
//       or a scenario file   ├─► client.h                its operations
//                            └─► audit.h                 what the log must show of both
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim::generator {

Verdict run_generated(const Config& config);

}  // namespace perdure::sim::generator
