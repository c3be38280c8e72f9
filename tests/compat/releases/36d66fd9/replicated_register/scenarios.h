#pragma once

#include "sim/framework/api/simulation.h"

namespace replicated {

perdure::framework::Scenario correct_register();
perdure::framework::Scenario register_with_failover_bug();

}  // namespace replicated
