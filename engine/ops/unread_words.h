// A change through the node port may lose data, so no part of its request may go unread.
#pragma once

#include <string_view>

#include "engine/base/result.h"

namespace perdure::ops {

// Error: invalid, naming a query parameter or a body that the route of `target` does not read.
Result<void> check_all_is_read(std::string_view target, std::string_view body);

}  // namespace perdure::ops
