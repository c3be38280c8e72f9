// sim/perdure/workloads/scripts/expiring_promises.h
//
// A cluster under faults whose clients resolve the promises of workflows that may never run.
//
//     promise-lost     a promise is gone before its retention has passed, or although its workflow
//                      runs
//     promise-leaked   a promise of a workflow that never runs outlives its retention
//     liveness.stuck   a handler that waited for longer than the retention never gets the value
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict expiring_promises(const Config& config);

}  // namespace perdure::sim
