// Finds out whether a query must allow for scopes.
//
// An unscoped object is stored under the hash of its key, and a scoped one under the hash of its
// scope. So a key alone locates its rows only while no partition has ever stored a scope.
#pragma once

#include <cstdint>

#include "engine/query/scan_plan.h"
#include "engine/query/table.h"

namespace perdure::query {

// Parks. Sets Known::has_scopes, once per query, if that may narrow the scan.
Result<void> learn_scopes(const Reading& reading, const Wanted& wanted);

inline bool may_have_scopes(const Reading& reading) {
  return reading.known.has_scopes.value_or(true);
}

// The range that has all rows for which the plan's condition holds.
inline PartitionKeys planned_keys(const Reading& reading, const ScanPlan& plan) {
  return plan.partition_keys(may_have_scopes(reading));
}

}  // namespace perdure::query
