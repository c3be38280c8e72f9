// A preset of `generated`, whose objects and workflows have equal keys in different scopes.
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict scoped_objects(const Config& config);

}  // namespace perdure::sim
