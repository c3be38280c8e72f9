// An item as one line of JSON.
#pragma once

#include <string>
#include <string_view>

#include "engine/migration/items.h"

namespace perdure::migration {

void append_line(std::string& out, const Item& item);  // with its newline

// Needs a large stack. Error: invalid, with the path of the field. An unknown field is an error, so
// an older release never drops what a newer one has exported.
Result<Item> item_of_line(std::string_view line);

// The name of the item's kind, such as "invocation". Precondition: append_line() wrote the line.
std::string_view kind_of_line(std::string_view line);

}  // namespace perdure::migration
