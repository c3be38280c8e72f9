// Enforces the rules of route_rules.h.
//
// What the caller may not observe gets the 404 of a thing that does not exist. What it may observe
// but not change gets 403. So does a service that it names but may not use, whether or not that
// exists.
#pragma once

#include <string_view>

#include "engine/admin/route_rules.h"
#include "engine/admin/routes.h"

namespace perdure::admin {

OrRefused<void> require(authz::Caller caller, authz::Right right, std::string_view service);
OrRefused<void> require(authz::Caller caller, authz::Right right,
                        const wire::Deployment& deployment);
// The part of a rule that does not depend on what the request names.
OrRefused<void> require(authz::Caller caller, const Rule& rule);
// Parks. Checks the whole rule, except for `Subject::each_item`.
OrRefused<void> authorize(const Call& call, const Rule& rule);

// For a request that would replace a hook or a schedule of other services.
Refused name_is_taken(std::string_view kind, const std::string& name);

// Parks. The current schema, as far as the caller may see it.
OrRefused<wire::Schema> visible_schema(const Call& call);

}  // namespace perdure::admin
