// Removes from stored values what a caller may not see.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/authz/permissions.h"
#include "engine/wire/schema.h"

namespace perdure::authz {

// Returns a service of the deployment for which the caller lacks the right. A deployment without
// services belongs to nobody, so it needs the right for `all_services`.
std::optional<std::string> service_without(Caller caller, Right right,
                                           const wire::Deployment& deployment);
// Whether the caller may observe one of its services.
bool is_visible(Caller caller, const wire::Deployment& deployment);
// Whether the caller may observe both its source and its target.
bool is_visible(Caller caller, const wire::Hook& hook);

// Has only the services that the caller may observe, and what refers to them. A deployment's
// headers and the query of its URI are masked, unless the caller administers all of its services.
wire::Schema visible_schema(Caller caller, wire::Schema schema);

// Any header of an invocation may be a credential, so all but a few well-known ones are masked.
void mask_headers(std::vector<wire::KeyValue>& headers);
// The same for the input and the calls in the frames of a journal.
std::string with_masked_headers(std::string_view frames);

}  // namespace perdure::authz
