// The deployment of an application: its manifest, and the attempts at its handlers. It also has
// Echo/echo, which the checks of the cluster harness call.
#pragma once

#include "sim/perdure/fakes/handlers/deployment.h"
#include "sim/perdure/workloads/generator/program.h"

namespace perdure::sim::generator {

struct Endpoint {
  const Application& application;
  DeploymentOptions options;
  Audit& audit;
  HandlerWatch& watch;
  ErrorCounts errors = {};  // They outlast a crash of the host.
};

// `endpoint` outlives the host.
Factory serve(Endpoint& endpoint);

}  // namespace perdure::sim::generator
