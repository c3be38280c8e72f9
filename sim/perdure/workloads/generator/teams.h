// Stands in for the tokens of the real ports (net/access), so that seeds test their enforcement.
#pragma once

#include <string_view>

#include "engine/node/options.h"

namespace perdure::sim::generator {

// A request with this header has the role admin for the service that it names, and no other role.
inline constexpr std::string_view team_header = "x-simulated-team";

void admit_teams(node::Options& options);

}  // namespace perdure::sim::generator
