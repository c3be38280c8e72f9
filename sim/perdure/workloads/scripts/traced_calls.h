// A cluster under faults that exports traces to a collector which fails, stalls and rejects spans.
// The clients run chains of calls, a send, a sleep and a step that fails once, each in a trace of
// its own.
//
//     trace-mislinked     a span has the wrong parent or the wrong trace
//     trace-incomplete    without faults, a span of a sampled trace or its parent is missing
//     trace-unsampled     a trace that its caller did not sample was exported
//     spans-miscounted    without faults, exported and dropped spans do not add up
//     spans-unbounded     a queue or a batch exceeds its limit
//     spans-leaked        a leader keeps the steps of an invocation that has completed
//     export-not-retried  spans were lost although the collector failed only for a moment
//     probe-failed        a node of a cluster at rest is not live or not ready
//     liveness.stuck      an invocation waits for the collector
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict traced_calls(const Config& config);

}  // namespace perdure::sim
