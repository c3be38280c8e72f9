// Prints the result of a query for people.
#pragma once

#include <string>
#include <string_view>

namespace perdure::net::client {

// `response` is valid JSON of the form {"rows":[{...},...]}. A row omits its nulls, so a column
// that is null in every row does not appear.
std::string result_table(std::string_view response);

}  // namespace perdure::net::client
