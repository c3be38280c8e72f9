// Runs the steps of a generated handler in one attempt. The commands that it issues depend only on
// its input and its journal, so a mismatch on replay is the server's fault.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "sim/perdure/fakes/handlers/dialogue.h"
#include "sim/perdure/workloads/generator/audit.h"

namespace perdure::sim::generator {

inline constexpr int terminal_error_status = 422;  // of a FAIL step

// How often each ERROR or FAIL_ONCE step has been reached, by invocation and step.
using ErrorCounts = std::map<std::pair<std::string, int>, int>;

// Precondition: `dialogue` has begun.
void run_program(io::World& world, Dialogue& dialogue, const DeclaredHandler& declared,
                 Audit& audit, ErrorCounts& errors);

}  // namespace perdure::sim::generator
