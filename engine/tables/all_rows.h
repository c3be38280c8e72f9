// A copy of all rows of a partition. The simulator keeps one, and passes it to the functions that
// check a leader's memory against its rows. A server has none.
#pragma once

#include <map>
#include <ranges>
#include <string>

#include "engine/tables/keys.h"

namespace perdure::tables {

using AllRows = std::map<std::string, std::string, std::less<>>;

inline std::ranges::subrange<AllRows::const_iterator> rows_of_kind(const AllRows& rows, Kind kind) {
  const KeyRange range = all_of(kind);
  return {rows.lower_bound(range.from), rows.lower_bound(range.to)};
}

}  // namespace perdure::tables
