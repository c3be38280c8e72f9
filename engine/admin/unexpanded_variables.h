// Finds a variable that the client's shell has not expanded, as in curl --json '{"key": "$KEY"}'.
// The request is applied all the same, because a key or a password may be any text.
#pragma once

#include <string>
#include <string_view>

namespace perdure::admin {

// A warning about the first ${name} or $NAME in `text`, or "". JSON and headers need not escape it.
std::string unexpanded_variable_warning(std::string_view text);

}  // namespace perdure::admin
