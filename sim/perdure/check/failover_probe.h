// sim/perdure/check/failover_probe.h
//
// Sends requests through the other nodes while one node of a healthy cluster goes away.  Each must
// be accepted in time without a retry by its client, so a bug that only delays a failover shows.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "sim/framework/world/universe.h"

namespace perdure::sim {

// The requests leave within the next 10 ms.  A late or failed one is the finding liveness.failover.
// Returns the number of requests that are still waiting.
std::shared_ptr<const std::uint32_t> start_failover_probe(
    Universe& universe, std::vector<std::string> nodes, Duration within,
    std::string client_name = "failover_probe");

}  // namespace perdure::sim
