// Keeps wire::Repair up to date, and applies Retry. docs/design/processor.md#retry-in-place has the
// rules. Below `repairs`, nothing here has an effect.
#pragma once

#include "engine/processor/context.h"

namespace perdure::processor {

inline bool was_retried(const tables::InvocationRow& row) {
  return row.repair && row.repair->retries > 0;
}
wire::Retention retention_after(wire::Retention retention, const wire::Outcome& outcome);

// Makes a new or retried invocation wait until then. on_invoke.cpp has it.
void delay_start(Context& context, Live& live, WallTime due);

// Call this while the row still has its waiters.
void note_failure(const Context& context, tables::InvocationRow& row);
void note_consumed(Context& context, const wire::InvocationId& id, const tables::EndedRow& ended);
// The sender of a signal to a failed invocation will not send it again, so a retry delivers it.
void keep_for_retry(Context& context, const wire::Signal& signal);
// Returns false if the restart must not begin.
bool note_restart(Context& context, const wire::Invoke& restart);

}  // namespace perdure::processor
