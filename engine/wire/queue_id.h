// The id of the virtual queue ("vqueue") that an invocation belongs to.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/wire/invocation.h"

namespace perdure::wire {

// As text: "vq_1...". Invocations with a scope and without an object lock have the same id if they
// have the same scope, limit key and service.
std::string queue_id(const InvocationId& id, const Target& target);

// The partition key of all invocations of a queue. Error: invalid, in the words of id_text.h.
Result<std::uint64_t> partition_key_of_queue(std::string_view queue_id);

}  // namespace perdure::wire
