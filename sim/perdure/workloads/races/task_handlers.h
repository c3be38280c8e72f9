// sim/perdure/workloads/races/task_handlers.h
//
// The deployment that the race workload calls.  Task is an object and Job a plain service; both
// have the handlers `work`, and `brief`, whose result is kept for less than two seconds.
//
//     input    one letter a step: r runs a closure, s sleeps, w writes state, c calls Task/k0/work,
//              o sends to Task/k1/brief, l runs a closure with a large result
//     output   a value that the first closure drew, so each generation has another
//
// Under /spareN it is a deployment of one more service, SpareN, which nobody calls.
#pragma once

#include "sim/framework/world/host.h"
#include "sim/perdure/fakes/handlers/dialogue.h"

namespace perdure::sim {

// `watch` outlives the host.
Factory task_deployment(const Mischief& mischief, HandlerWatch& watch);

}  // namespace perdure::sim
