// Messages for `info` about options of a service that have less effect than their values suggest.
#pragma once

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

}  // namespace perdure::admin
