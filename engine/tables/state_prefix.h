// All state rows of an object begin with the same bytes: their kind and the partition key (keys.h).
// An attempt scans them, so the database keeps that prefix in its filters.
#pragma once

#include <cstddef>
#include <cstdint>

#include "engine/tables/row_kinds.h"

namespace perdure::tables {

inline constexpr char state_prefix_first_byte = static_cast<char>(Kind::state);
inline constexpr std::size_t state_prefix_bytes = 1 + sizeof(std::uint64_t);

}  // namespace perdure::tables
