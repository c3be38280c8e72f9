// Keeps one queue of an object from blocking its other queues while a limit or a pause holds it
// back. The queues of an object differ in their limit keys. Needs `release_8`.
//
//     waits for the lock ──► has the lock ──► in a lane ──────────────► has a slot
//        ▲    ▲                  │               │ release_lock             ▲ the lock is free
//        │    │ the head ends    ▼               ▼                          │
//        │    └──── behind the head       the head, in a lane ── regain_lock
//        └──────────────────────────────────────────────────────────────────┘ it is taken
//
// A held queue is a row in the format of a lock, whose holder is the head. Invariants:
//   - The invocations of one queue start in the order of their admission.
//   - Only the holder of the object's lock has a slot.
#pragma once

#include "engine/processor/context.h"

namespace perdure::processor {

inline bool may_have_held_queue(const wire::Target& target) {
  return has_lock(target) && !target.scope.empty();
}

// Call this before an invocation joins a lane. Returns true if it must wait behind the head of its
// held queue instead, and has passed the lock on.
bool wait_behind_held_head(Context& context, Live& live);

// The holder of the lock has not started. It becomes the head of its held queue.
void release_lock(Context& context, const Live& live);

// The head has left its lane. Returns false if the lock is taken, for which it then waits.
bool regain_lock(Context& context, Live& live);

// The invocation ends. Returns false, and changes nothing, if it is in no held queue.
bool leave_held_queue(Context& context, const Live& live);

}  // namespace perdure::processor
