// engine/query/planned_cursors.h
//
// The cursors of sys_invocation and sys_invocation_status for the modes `ordered` and `counted` of
// scan_plan.h. They take completed and dormant invocations from the indexes.
#pragma once

#include <memory>

#include "engine/query/scan_plan.h"

namespace perdure::query {

// The plan outlives the cursor.
std::unique_ptr<Cursor> open_ordered(const Reading&, const ScanPlan&);
std::unique_ptr<Cursor> open_counted(const Reading&, const ScanPlan&);
// For a counted plan that needs whole rows.
std::unique_ptr<Cursor> open_sampled(const Reading&, const ScanPlan&);

}  // namespace perdure::query
