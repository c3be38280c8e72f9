// Chooses the deployment of an invocation that is not pinned yet.
#pragma once

#include "engine/wire/schema.h"

namespace perdure::wire {

// The same arguments give the same deployment on every node. `service` is one of `schema.services`.
DeploymentId choose_deployment(const Schema& schema, const Service& service, const InvocationId& id,
                               const Target& target);

}  // namespace perdure::wire
