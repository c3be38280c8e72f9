// The options of PATCH /invocations/{id}/retry, which a job also takes.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/base/result.h"

namespace perdure::admin {

// As RetryRequest::from. Error: invalid.
Result<std::optional<std::uint32_t>> retry_start_in(std::string_view text);

}  // namespace perdure::admin
