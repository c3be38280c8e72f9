// Keeps a retry by the ingress from starting an invocation again that was removed in the meantime.
//
// Most invocations are their own proof that a request was applied, so their records have no request
// id, and cost no request row. That proof is lost if an invocation is purged, or is cancelled or
// killed before it has begun. The row is therefore written at that moment, under the time of the
// first submission and the invocation's random seed. It expires like any other, and a submission
// whose row may have expired is refused.
//
// Needs `release_7`. Below that level no row has a `submitted_at`, and nothing here has an effect.
#pragma once

#include "engine/processor/context.h"
#include "engine/processor/gather.h"

namespace perdure::processor {

// Erases the request rows that have left the window at `now`.
void prune_requests(WallTime now, tables::PartitionRow& partition, tables::Store& store);

// Call this when the last row of an invocation goes.
void remember_request(Context& context, const wire::InvocationId& id, WallTime submitted_at,
                      std::uint64_t random_seed);

// Whether the record submits an invocation whose request row may have been pruned.
bool may_be_forgotten(const wire::Record& record, const tables::PartitionRow& partition);

void removed_request_reads(Gather& gather, const wire::Invoke& invoke);
bool is_removed_request(Context& context, const wire::Invoke& invoke);

}  // namespace perdure::processor
