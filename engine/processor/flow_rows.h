// Moves an invocation between the stages of flow control (tables/flow.h). Nothing here reads a row
// other than the invocation's own, and those of held_queues.h.
#pragma once

#include "engine/processor/context.h"

namespace perdure::processor {

// An attempt is due. The invocation joins its lane if it has a scope or has been in a lane before,
// and otherwise runs at once.
void run_or_enqueue(Context& context, Live& live);

// It ends, suspends or is paused: it leaves its lane, and gives up its slot and its permit.
void leave_flow(Context& context, Live& live);

// Puts it in its lane now, if it waits for a retry.
void end_backoff(Context& context, Live& live);

// Whether it waits for a slot or a permit, and has not started yet.
bool waits_for_first_slot(const tables::InvocationRow& row);

// It waits for another invocation, which its slot may keep from running (idle_callers.h).
// `callee` is its last open call, and learns who waits for it.
void note_call(Context& context, Live& live, wire::Invoke& callee);
void note_attach(Context& context, Live& live);

}  // namespace perdure::processor
