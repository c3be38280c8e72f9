// Decides which revisions of a service receive its new invocations, and which of them receives a
// given one.
//
//     Deployment::services    revision 1   revision 2   revision 3     revision 4
//                                                       rolled back    share 10 %
//     Schema::services                     stable                      canary (Service::split)
//
// The stable revision is the highest one without a Rollout. If there is none, the highest one with
// a share serves alone, and failing that the highest one that was rolled back.
// The canary is the highest revision that has a share and is above the stable one.
//
// An entry of Schema::services describes the stable revision. It also lists the handlers that only
// the canary has, so that clients can call them.
#pragma once

#include <cstdint>
#include <expected>
#include <string_view>
#include <vector>

#include "engine/wire/schema.h"
#include "engine/wire/schema_change.h"

namespace perdure::wire {

// The deployment with the latest revision that has the target's handler. One that was rolled back
// comes last.
std::optional<DeploymentId> fallback_deployment(const Schema& schema, const Target& target);

// Chooses the deployment of an invocation that is not pinned yet. The same arguments give the same
// deployment on every node. `service` is one of `schema.services`.
//
// A handler that only one side has runs there. Otherwise a hash of the scope and key, or of the id
// if there is no key, is compared with the share. So a key stays on one side, and a larger share
// only moves keys to the canary. A paused canary receives nothing that the stable revision can run.
// If neither side has the handler any more, it runs on fallback_deployment().
DeploymentId choose_deployment(const Schema& schema, const Service& service, const InvocationId& id,
                               const Target& target);

// Derives `schema.services` from the deployments. A service keeps its `state_ttl` for as long as it
// is a virtual object.
void resolve_services(Schema& schema);

// Also erases their limits, and leaves the version alone. Returns whether any of them existed.
bool erase_deployments(Schema& schema, const std::vector<DeploymentId>& ids);

// The revision of a service that a deployment declares, or null.
const Service* find_revision(const Schema& schema, DeploymentId id, std::string_view service);
// 0 if no deployment declares the service.
std::uint32_t highest_revision(const Schema& schema, std::string_view service);
// The share of the service's new invocations that the deployment receives.
std::uint32_t share_of(const Service& service, DeploymentId id);
// Whether the deployment is, or was until it was replaced, the canary of a service.
bool has_partial_share(const Deployment& deployment);
// "stable", "canary", "rolled_back" or "replaced".
std::string_view role_of(const Service& service, const Service& revision);
// A share as a number between 0 and 100.
inline double percent_of(std::uint32_t share) { return share * 100.0 / whole_share; }

// These two leave the version of the schema alone, and after a refusal all of the schema.

// Applies to each service of the deployment unless a later revision has replaced it. The whole
// share makes the deployment the stable one.
std::expected<void, Refused> set_share(Schema& schema, DeploymentId id, std::uint32_t share);
// Takes the deployment out of service for new invocations, until set_share() brings it back.
std::expected<void, Refused> roll_back(Schema& schema, DeploymentId id);

}  // namespace perdure::wire
