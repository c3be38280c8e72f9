// The parts of a request that the routes for one invocation share.
#pragma once

#include <optional>
#include <string_view>
#include <variant>

#include "engine/admin/routes.h"

namespace perdure::admin {

std::variant<Reply, wire::InvocationId> invocation_id(const Call& call);
Reply unknown_invocation(const wire::InvocationId& id);

// What ?deployment= names: the pinned deployment, the newest, or a given one.
struct Destination {
  bool newest = false;
  std::optional<wire::DeploymentId> given;
};
std::variant<Reply, Destination> destination(const Call& call, Destination unsaid);
// The given or the newest deployment. Null if there is none that the caller may see.
const wire::Deployment* deployment_at(const Call& call, const Destination& to,
                                      const wire::Schema& schema, std::string_view service_name);
// Refuses a deployment that cannot run the service. It may be another team's.
MaybeReply unless_it_serves(const wire::Deployment& deployment, std::string_view service_name);

}  // namespace perdure::admin
