// Finds out whether another invocation does the work of a completed one, or will do it when that is
// repaired. Both functions park, and return the reason, or nothing. Errors: those of read_stage().
#pragma once

#include <string>

#include "engine/admin/routes.h"

namespace perdure::admin {

// It was restarted, or an invocation that it was restarted from has a later restart.
Result<std::string> why_superseded(const Call& call, const wire::InvocationId& id,
                                   const Look& look);
// The same, or its failure has made its caller fail, whose repair makes the call again.
Result<std::string> why_restart_repeats_work(const Call& call, const wire::InvocationId& id,
                                             const Look& look);

}  // namespace perdure::admin
