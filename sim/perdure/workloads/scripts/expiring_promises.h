// A preset of `generated`, whose workflows have promises, and may never run.
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict expiring_promises(const Config& config);

}  // namespace perdure::sim
