// A cluster under faults whose operators restart and cancel invocations with bulk jobs.
//
//     job-repeated     a job acted twice on an invocation, or on one that its filter excludes
//     job-missed       a job ended without acting on an invocation, and did not report that
//     job-miscounted   a job's counts do not add up to the invocations that matched
//     liveness.stuck   a job never ends
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict bulk_jobs(const Config& config);

}  // namespace perdure::sim
