// The index of scoped state. A scoped object is stored under the hash of its scope, so a query that
// has only its service and key finds the scope here. Needs `release_9`.
//
//   kind  name          key after the kind               value
//   1b    scoped_state  service, key, scope, state key   empty
//
// It has one row for each state row of a scoped object. One row per object would do for queries,
// but clearing an entry would then have to find out whether it was the last.
#pragma once

#include <string_view>

#include "engine/tables/keys.h"
#include "engine/tables/rows.h"

namespace perdure::tables {

Key scoped_state_key(const ObjectName& object, std::string_view state_key);
KeyRange scoped_state_range(const ObjectName& object);
KeyRange scoped_state_range(std::string_view service, std::string_view key);  // in all scopes
ObjectName object_in_scoped_state(std::string_view key);                      // borrows the key

inline bool is_scoped_state_indexed(const PartitionRow& row) {
  return !row.has_scopes || (row.features >= wire::release_9 && row.unindexed_state.empty());
}

}  // namespace perdure::tables
