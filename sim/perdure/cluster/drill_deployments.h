// The handlers that a fault drill calls. Echo/echo may be the workload's own. Drill/step runs a
// closure of a second, on a host that no fault hits, and logs `drill.step.began`.
#pragma once

#include <optional>
#include <string>

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"
#include "sim/perdure/fakes/handlers/stub_deployment.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {

// Returns the host that serves Echo/echo, or nothing after a finding. Precondition: the cluster is
// at rest.
std::optional<std::string> deploy_for_drill(Experiment& experiment, const Fleet& fleet);

// Starts a host of that name, and runs until all nodes know its service. Null after a finding.
Host* deploy_stub(Experiment& experiment, const Fleet& fleet, const std::string& name,
                  StubOptions options);

// Repeats a request that fails or is refused for now. Returns nothing at the deadline.
std::optional<Answered> ask_until_answered(io::World& world, const Asked& asked, Instant deadline);

}  // namespace perdure::sim
