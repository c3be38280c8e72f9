// The JSON form of limits, which rules and cluster limits share.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "engine/wire/flow_rules.h"

namespace perdure::admin {

inline constexpr std::string_view flow_control_feature = "flow control";

// In these functions, an error is `invalid`, and its text begins with the path of the member.
// `prefix` is the path of the object: empty, or with a dot at its end.

// Null if the member is absent or null.
const nlohmann::json* given_member(const nlohmann::json& object, std::string_view name);
Result<void> check_member_names(const nlohmann::json& object, const std::string& prefix,
                                std::initializer_list<std::string_view> names);
Result<std::uint32_t> whole_number_of(const nlohmann::json& value, const std::string& path,
                                      std::uint32_t lowest);
// Reads `concurrency` and `rate`, and ignores other members.
Result<wire::Limits> limits_from_json(const nlohmann::json& object, const std::string& prefix);

nlohmann::ordered_json limits_json(const wire::Limits& limits);
nlohmann::ordered_json rule_json(const wire::LimitRule& rule);

}  // namespace perdure::admin
