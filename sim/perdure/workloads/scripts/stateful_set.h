// sim/perdure/workloads/scripts/stateful_set.h
//
// Runs a cluster as Kubernetes does: up to five nodes with one join list, and a stateless node that
// gets a new name whenever it is replaced. Clients increment a counter throughout.
//
//     start in any order ──► scale to 5 ──► scale to 3 under faults ──► scale to 5 ──► scale to 3
//       ──► one node loses its disk while the others are down ──► the stateless node is killed
//
//     one-cluster              two nodes have served with different cluster fingerprints
//     liveness.membership      the members and voters are not exactly the pods that should run
//     exactly-once             the counter does not match the acknowledged increments
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict stateful_set(const Config& config);

}  // namespace perdure::sim
