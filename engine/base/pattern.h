// Patterns for names, in which a `*` matches any text.
#pragma once

#include <string_view>

namespace perdure {

// If `text` is a pattern too and matches, so does every name that it matches.
bool matches_pattern(std::string_view pattern, std::string_view text);

}  // namespace perdure
