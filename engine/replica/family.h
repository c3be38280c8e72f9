// engine/replica/family.h
//
// The name of a partition's tables.
#pragma once

#include <string>
#include <string_view>

#include "engine/base/ids.h"

namespace perdure::replica {

inline constexpr std::string_view family_prefix = "partition-";

inline std::string family_of(PartitionId id) {
  return std::string(family_prefix) + std::to_string(id.raw());
}

}  // namespace perdure::replica
