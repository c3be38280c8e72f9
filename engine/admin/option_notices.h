// Messages for `info` about options of a service that have less effect than their values suggest.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/wire/schema.h"
#include "engine/wire/schema_change.h"

namespace perdure::admin {

// A journal is deleted with its invocation's result, whatever `journal_retention` was set to.
std::vector<std::string> capped_journals(const wire::Service& service,
                                         const wire::EffectiveOptions& defaults);

// A handler's own option wins over its service's. `service` already has the patch.
std::vector<std::string> overridden_options(const wire::Service& service,
                                            const wire::ServicePatch& patch);

// The server ignores a metadata key that is not one of its settings.
std::vector<std::string> unknown_settings(const wire::Service& service);

// By service: the patched options that a new revision would reset.
using PatchedOptions = std::map<std::string, std::vector<std::string>>;
PatchedOptions patched_options(const wire::Schema& schema);
// What a deployment's new revision has lost or taken over of earlier patches.
std::vector<std::string> inheritance_notices(const wire::Schema& schema,
                                             const wire::Service& revision,
                                             const PatchedOptions& before);

// "Service/handler", for each handler that the ingress refuses.
using PrivateHandlers = std::set<std::string>;
PrivateHandlers private_handlers(const wire::Schema& schema);
// Names the handlers of the service that were private, and are public now.
std::vector<std::string> exposure_notices(const wire::Service& service,
                                          const PrivateHandlers& before);

}  // namespace perdure::admin
