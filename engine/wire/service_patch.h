// What an operator's patch does to a service, and to its later revisions.
//
// A patch holds for the current revision, unless it asks to be kept. `public: false` and
// `failure_retention` are kept unless it asks otherwise, because losing either does harm that the
// next patch cannot undo.
#pragma once

#include "engine/wire/schema.h"
#include "engine/wire/schema_change.h"

namespace perdure::wire {

// A handler's own options stay: one that is private does not become public with its service.
void patch_options(Service& revision, const ServicePatch& patch);
// `service` is one of Schema::services.
void record_kept_options(Service& service, const ServicePatch& patch);
// `revision` takes the place of `current`. It stays private unless it says that it is public.
void inherit_options(Service& revision, const Service& current);

}  // namespace perdure::wire
