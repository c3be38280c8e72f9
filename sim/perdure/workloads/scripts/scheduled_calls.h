// A cluster under faults with schedules of every policy. Their handler writes each tick's begin and
// end to an object, which is compared with what the admin API reports.
//
//     tick-repeated      two invocations got the same tick, or more began than were reported
//     tick-lost          a tick that no policy drops, or that was reported, has no invocation
//     tick-invented      an invocation got a time that is no tick of its schedule
//     schedule-overlap   under `skip` or `queue`, an invocation began before the last one ended
//     schedule-stuck     a schedule waits for an invocation that has ended
//
// sim/perdure/workloads/schedule_client.h has further checks.
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict scheduled_calls(const Config& config);

}  // namespace perdure::sim
