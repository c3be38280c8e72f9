// A preset of `generated`, whose objects have a time to live.
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict expiring_state(const Config& config);

}  // namespace perdure::sim
