// sim/perdure/workloads/scripts/failover.h
//
// The scenario `failover`: one node of a healthy, loaded cluster fails, and no client of another
// node waits longer than `limit.failover_within_ms`. Each round has these steps:
//
//     load ──► a short stall of one node ──► a node fails ──► it returns
//              no leader may change          the waits are bounded
//
// The next round begins soon after the return, while leaders may still be moving back.
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict failover(const Config& config);

}  // namespace perdure::sim
