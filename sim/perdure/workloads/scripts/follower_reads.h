// sim/perdure/workloads/scripts/follower_reads.h
//
// A cluster under faults whose clients increment counters and read them through shared handlers
// that run on followers.  sim/perdure/check/read_history.h checks every response.  One of the
// handlers also sends a message, which must arrive exactly once although its first attempt may be
// abandoned.
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict follower_reads(const Config& config);

}  // namespace perdure::sim
