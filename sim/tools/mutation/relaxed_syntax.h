// Mutant files may use four forms that protobuf's TextFormat rejects:
//
//     expect: LOG-5              a string without quotes
//     class: "EASY"              an enum value in quotes
//     scenario ["a" "b", c,]     a list without a colon, with optional commas, on any field
//     old: "two                  a line break inside a string
//     lines"
#pragma once

#include <string>
#include <string_view>

namespace perdure::sim::exam {

// Rewrites those forms as strict protobuf text. Every token stays on its line, and malformed
// input stays malformed, so TextFormat's errors apply to the original file.
std::string to_strict_syntax(std::string_view text);

}  // namespace perdure::sim::exam
