// Keeps the cost of a response nearly independent of how many calls its caller has open.
//
// A record that changes an invocation decodes and encodes its whole row, which lists the open
// calls. If each callee's last record did that, n parallel calls would cost n * n. Responses to a
// caller with many open calls therefore go through the outbox, even within a partition. The outbox
// delivers a batch in one record, at the price of one more commit.
#pragma once

#include <cstddef>

#include "engine/processor/context.h"

namespace perdure::processor {

// Apply depends on this number, so a change needs a new feature level.
inline constexpr std::size_t open_calls_batched_min = 64;

// Whether the response to `waiter` takes the outbox although the waiter is in this partition.
// Reads the waiter's live row as it was before the record, without decoding it.
bool is_response_batched(Context&, const wire::Waiter& waiter);

}  // namespace perdure::processor
