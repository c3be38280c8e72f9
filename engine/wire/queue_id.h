// The id of the virtual queue ("vqueue") that an invocation belongs to.
#pragma once

#include <string>

#include "engine/wire/invocation.h"

namespace perdure::wire {

// As text: "vq_1...". Invocations with a scope and without an object lock have the same id if they
// have the same scope, limit key and service.
std::string queue_id(const InvocationId& id, const Target& target);

}  // namespace perdure::wire
