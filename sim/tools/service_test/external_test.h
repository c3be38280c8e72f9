// One run whose requests come from a test outside of the simulator.
//
// The handlers' clock stands still, so neither a slow test nor a fault lets a timeout expire. It
// skips to the next timer while the test waits for a result, or as far as the test advances it.
// If the test waits while a closure is slow, the clock keeps pace with that closure instead.
// Requests enter when the cluster is idle, so a sequential test takes the same course each time.
#pragma once

#include "sim/tools/service_test/simulation.h"
#include "sim/tools/service_test/test_link.h"

namespace perdure::sim::service_test {

// `workload` is external, and `schedule` has passed through spare_first_node().
Simulated simulate_external(const Services& services, const Workload& workload,
                            const Plan& schedule, Responses& responses, TestLink& test,
                            trace::Story* trace = nullptr);

}  // namespace perdure::sim::service_test
