// engine/ops/json.h
//
// The JSON that operators read.  Members keep the order in which they were added.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace perdure::ops {

using Json = nlohmann::ordered_json;

// Compact, with a newline at the end.  Bytes that are not UTF-8 become U+FFFD.
std::string json_line(const Json&);

}  // namespace perdure::ops
