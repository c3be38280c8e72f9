// Finds invocations by the index of tables/labels.h.
#pragma once

#include <vector>

#include "engine/query/table.h"

namespace perdure::query {

// Parks. Reads the index once per query, if the plan has label values.
Result<void> learn_labelled_ids(const Reading& reading, const Wanted& wanted);
// The invocations that may have them, until the query ends. Null: any may.
const std::vector<wire::InvocationId>* labelled_ids(const Reading& reading, const ScanPlan& plan);

}  // namespace perdure::query
