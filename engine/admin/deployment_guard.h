// What the role `deploy` may register.
//
// Besides the limit to services, it must not make the server send it a credential: the stored
// headers of a deployment, or a Google ID token for an audience other than its own address.
#pragma once

#include "engine/admin/routes.h"

namespace perdure::admin {

// Both refuse the request, or set its `guard`. The second parks.
OrRefused<void> guard_registration(const Call& call, Registration& wanted);
OrRefused<void> guard_update(const Call& call, wire::DeploymentId id, DeploymentUpdate& wanted);

}  // namespace perdure::admin
