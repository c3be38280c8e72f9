// Finds out whether a query must allow for scopes.
//
// An unscoped object is stored under the hash of its key, and a scoped one under the hash of its
// scope. So a key alone locates its rows only while no partition has ever stored a scope. After
// that, the indexes of tables/scoped_state.h and tables/scoped_keys.h name the scoped ones.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/query/scan_plan.h"
#include "engine/query/table.h"

namespace perdure::query {

// Parks. Sets Known::has_scopes, once per query, if that may narrow the scan.
Result<void> learn_scopes(const Reading& reading, const Wanted& wanted);

inline bool may_have_scopes(const Reading& reading) {
  return reading.known.has_scopes.value_or(true);
}

// False while a partition is still indexing its state after an upgrade.
bool can_find_state_scopes(const Reading& reading);
// Parks. The scopes in which this object has state, in any order.
Result<std::vector<std::string>> scopes_with_state(const Reading& reading, std::string_view service,
                                                   std::string_view key);

// The same for its promises. Precondition: Known::are_scoped_keys_indexed.
Result<std::vector<std::string>> scopes_with_promises(const Reading& reading,
                                                      std::string_view service,
                                                      std::string_view key);

// Where all invocations are for which the plan's condition holds.
struct PlannedReads {
  PartitionKeys keys;
  bool has_range = true;                         // False: `keys` has none of them.
  std::span<const wire::InvocationId> ids = {};  // besides those; valid until the query ends
};
PlannedReads planned_reads(const Reading& reading, const ScanPlan& plan);

// The range that has all rows for which the plan's condition holds.
inline PartitionKeys planned_keys(const Reading& reading, const ScanPlan& plan) {
  return plan.partition_keys(may_have_scopes(reading));
}

}  // namespace perdure::query
