// A scenario with one deployment whose defect never heals.
//
// The other scenarios check liveness after all faults have stopped, and allow unlimited attempts.
// They cannot show that a lasting defect is contained, or that a retry policy ends. Here the
// network and the disks are healthy, so time limits can be checked while the defect lasts.
//
//     limit.defect   the deployment                       checks
//     0              accepts calls and never answers      deployments-isolated
//     1              rejects every call, in various ways  attempts-bounded, retries-spread
//     2              is deleted while calls are retried   attempts-bounded
//     3              allows one stream per connection     stream-limit-respected
//     4              is cut off on its open connections   silent-connections-replaced
//     5              has replicas behind a TCP balancer   load-spread
//     6              stops working on its connections     useless-connections-replaced
//     7              falls silent after a GOAWAY          silent-connections-replaced
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict bad_deployment(const Config& config);

}  // namespace perdure::sim
