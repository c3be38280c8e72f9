// Roles as the files of tokens and of claims spell them: `read`, or `deploy:Orders*`.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "engine/authz/permissions.h"
#include "engine/base/result.h"

namespace perdure::net {

inline constexpr std::size_t roles_in_line_max = 64, service_pattern_bytes_max = 256;

// The words follow one other word in their line. Error: invalid, with the word's number but not its
// text, which may be a misplaced token.
Result<authz::Permissions> permissions_of_roles(std::span<const std::string> words);

// Whether they allow calls to some services only.
bool limits_calls(const authz::Permissions& permissions);

// Error: the first of `take`, with the number of its line.
Result<void> for_each_line(std::string_view text,
                           const std::function<Result<void>(std::string_view)>& take);

}  // namespace perdure::net
