// Reports why the invocations of a run do not finish. `awaited` is one that a client waits for, or
// null. A function that returns false has found nothing to report.
#pragma once

#include "sim/tools/service_test/simulated_cluster.h"

namespace perdure::sim::service_test {

bool report_deadlock(SimulatedCluster& cluster, const Waits& waits);
// Nothing is left that could wake an invocation.
bool report_unfinished(SimulatedCluster& cluster, const Waits& waits, const Invocation* awaited);
// Proxy::over_limit() names an invocation.
void report_step_limit(SimulatedCluster& cluster, const Waits& waits, const Invocation* awaited);

}  // namespace perdure::sim::service_test
