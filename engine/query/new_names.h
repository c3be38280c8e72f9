// The SQL names that a node below feature level 12 does not know.
#pragma once

#include <string>
#include <string_view>

namespace perdure::query {

// Returns the first such column or function in `sql`, or "". Text that is not SQL has none.
std::string name_of_level_12_in(std::string_view sql);

}  // namespace perdure::query
