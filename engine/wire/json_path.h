// The part of JSONPath (RFC 9535) that names one value: $, $.order.id, $.items[0], $['order id'].
// The leading "$." may be left out.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "engine/base/result.h"

namespace perdure::wire {

using JsonPath = std::vector<std::variant<std::string, std::uint64_t>>;  // keys and indexes

inline constexpr std::size_t json_path_steps_max = 16;

Result<JsonPath> json_path_from_text(std::string_view text);  // Error: invalid.

// For each path, the content of the string there, or the text of the number or boolean. It is empty
// for anything else. The document is read once, without a tree, until all are found or it is
// invalid.
std::vector<std::string> scalars_at(std::string_view document, std::span<const JsonPath> paths);

}  // namespace perdure::wire
