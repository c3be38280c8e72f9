// The part of exporter.h that reads invocations. Both functions park.
#pragma once

#include "engine/migration/items.h"
#include "engine/migration/row_source.h"

namespace perdure::migration {

// Unfinished and completed ones, with their journals.
Result<void> export_invocations(RowSource& source, const Sink& sink);

// Merges the lanes of all partitions by the time of arrival, and keeps the order within each.
Result<void> export_turns(RowSource& source, const Sink& sink);

}  // namespace perdure::migration
