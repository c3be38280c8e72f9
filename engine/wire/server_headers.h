// The headers by which the server tells a handler what has started it.
#pragma once

#include <string_view>

namespace perdure::wire {

// A client may not set such a header. `name` is in lower case.
bool is_server_header(std::string_view name);

}  // namespace perdure::wire
