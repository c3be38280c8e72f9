// Work that was accepted for a handler which the latest revision of its service lacks.
#pragma once

#include <string>
#include <vector>

#include "engine/admin/routes.h"

namespace perdure::admin {

// The deployments on which such an invocation may run, if it has not begun.
std::vector<wire::DeploymentId> fallback_deployments(const wire::Schema& schema,
                                                     const std::string& service,
                                                     const std::string& handler);

// Parks, unless no handler is gone. Messages for `info` about the unfinished invocations and the
// hooks of the handlers that `after` no longer offers.
std::vector<std::string> removed_handler_notices(const Call& call,
                                                 const std::vector<std::string>& handlers_before,
                                                 const wire::Schema& after);
std::vector<std::string> offered_handlers(const wire::Schema& schema);  // "Service/handler"

}  // namespace perdure::admin
