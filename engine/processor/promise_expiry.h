// engine/processor/promise_expiry.h
//
// A workflow's promises are deleted with its run.  A shared handler can create a promise for a key
// whose run never starts, so such a promise gets a timer:
//
//     a shared handler writes a promise, and there is no run ──► timer, after the retention
//     the timer fires ─┬─ there is a run           the promise stays, and goes with the run
//                      ├─ a handler waits for it   the timer starts again
//                      └─ otherwise                the promise is deleted
//
// A promise names the due time of its timer.  A timer of another time belongs to an earlier promise
// of the same name, or to an earlier write, and does nothing.
#pragma once

#include <cstdint>
#include <string>

#include "engine/processor/context.h"

namespace perdure::processor {

// The id of the run of the workflow that `handler`, with this target, belongs to.
wire::InvocationId run_of(const wire::InvocationId& handler, const wire::Target& target);

// Call this before `handler` uses a promise. An expired run otherwise stays until the end of the
// hour, and would take a new promise with it, too early or too late.
void forget_expired_run(Context& context, const Live& handler);

// Call this before `promise` is written for the command of `writer` with that completion id.
void schedule_expiry(Context& context, const Live& writer, const std::string& name,
                     std::uint32_t completion_id, tables::PromiseRow& promise);

// `timer` has fired, and `timer_row` was its value.
void expire_promise(Context& context, const tables::Timer& timer, const std::string& timer_row);

// The rows that schedule_expiry() and expire_promise() read. `timer_row` may be null.
void workflow_run(Gather& gather, const wire::InvocationId& handler, const wire::Target& target);
void promise_expires(Gather& gather, const wire::InvocationId& handler,
                     const std::string* timer_row);

}  // namespace perdure::processor
