#include "engine/admin/invocation_request.h"

#include <algorithm>

#include "engine/admin/text.h"
#include "engine/authz/visible.h"
#include "engine/wire/id_text.h"
#include "engine/wire/values.h"

namespace perdure::admin {

std::variant<Reply, wire::InvocationId> invocation_id(const Call& call) {
  const auto id = wire::invocation_id_from_client(call.parameter());
  if (id) return *id;
  return refused(400, "The request field 'invocation_id' is invalid. Reason: " + id.error().detail);
}

Reply unknown_invocation(const wire::InvocationId& id) {
  return refused(404, "The requested invocation '" + id.text() + "' does not exist");
}

std::variant<Reply, Destination> destination(const Call& call, Destination unsaid) {
  const auto said = query_parameter(call.query, "deployment");
  if (!said) return unsaid;
  if (wire::keyword_of(*said) == "keep") return Destination{};
  if (wire::keyword_of(*said) == "latest") return Destination{.newest = true};
  const auto id = wire::deployment_id_from_client(*said);
  if (id) return Destination{.given = *id};
  return refused(400, "The query parameter 'deployment' is invalid. Reason: " + id.error().detail);
}

const wire::Deployment* deployment_at(const Call& call, const Destination& to,
                                      const wire::Schema& schema, std::string_view service_name) {
  if (to.given) {
    const wire::Deployment* const given = schema.find_deployment(*to.given);
    return given != nullptr && authz::is_visible(call.caller(), *given) ? given : nullptr;
  }
  const wire::Service* service = schema.find_service(service_name);
  return service ? schema.find_deployment(service->deployment) : nullptr;
}

MaybeReply unless_it_serves(const wire::Deployment& deployment, std::string_view service_name) {
  if (std::ranges::count(deployment.services, service_name, &wire::Service::name) > 0)
    return std::nullopt;
  return refused(400, "The deployment '" + deployment.id.text() + "' does not have the service '" +
                          std::string(service_name) + "'.");
}

}  // namespace perdure::admin
