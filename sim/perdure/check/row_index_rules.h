// Checks the indexes of engine/tables/live_index.h and scoped_keys.h against the rows.
#pragma once

#include <set>
#include <string>

#include "engine/tables/all_rows.h"

namespace perdure::sim {

// Call it after each record, with the keys of the rows that the record has written or erased.
class RowIndexRules {
 public:
  explicit RowIndexRules(const tables::AllRows& rows) : rows_(rows) {}

  // Returns what is wrong, or nothing.
  std::string broken_after(const std::set<std::string>& changed);

 private:
  const tables::AllRows& rows_;
  std::size_t unchecked_ = 0;  // records since the last check
};

}  // namespace perdure::sim
