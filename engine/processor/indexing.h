// engine/processor/indexing.h
//
// How apply keeps the index of completed invocations (tables/index.h) in step with their rows.
// Gather announces the index rows that each of these functions reads.
#pragma once

#include <cstdint>

#include "engine/processor/context.h"

namespace perdure::processor {

// Appends an entry to the tail, and returns the number of its block. The row's `modified` time is
// the time of completion. Precondition: `release_4` is in use.
std::uint64_t add_to_index(Context&, const wire::InvocationId&, const tables::InvocationRow&,
                           const wire::Outcome&, WallTime kept_until);
void remove_from_index(Context&, const wire::InvocationId&, const tables::EndedRow&);
void drop_index_hours(Context&, tables::Bucket through);

}  // namespace perdure::processor
