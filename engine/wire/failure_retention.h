// How long a failed invocation and its journal are kept. As in read_mode.h, the setting is an entry
// in the metadata of a handler or of its service.
#pragma once

#include <chrono>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/base/result.h"
#include "engine/wire/schema.h"

namespace perdure::wire {

inline constexpr std::string_view failure_retention_key = "perdure.failure_retention";

// Absent if there is no valid entry.
std::optional<std::chrono::milliseconds> failure_retention_in(
    const std::vector<KeyValue>& metadata);
std::chrono::milliseconds failure_retention_of(const Service& service, const Handler& handler,
                                               const EffectiveOptions& defaults);
void set_failure_retention(Service& service, std::chrono::milliseconds retention);
// Error: invalid, if an entry is no duration.
Result<void> check_failure_retention(const std::vector<KeyValue>& metadata);

}  // namespace perdure::wire
