// An operator who switches state expiry on and off for the objects of the scripted services, in a
// quarter of the seeds ("limit.state_ttl"). The time to live is longer than any run, so the
// clients' checks show that no state is lost, and sim/perdure/check/state_expiry_rules.h checks the
// rows.
#pragma once

#include <string>
#include <vector>

#include "sim/framework/scenario.h"

namespace perdure::sim {

void add_ttl_operator(Experiment& experiment, std::vector<std::string> nodes);

}  // namespace perdure::sim
