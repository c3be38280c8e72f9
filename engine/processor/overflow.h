// Sends invocations to their lanes while their service has its share of the invoker's memory.
//
//     Run ─► offer() ─► its row names the service ─┬─► Handlers::start_if_place()
//                                                  └─► Enqueue ─► Stopped ─► stopped()
//
// Invariant: an invocation that is held here has no attempt. An Enqueue lacks effect only if the
// invocation was stopped before, so stopped() always ends its stay.
#pragma once

#include <deque>
#include <map>

#include "engine/base/usage.h"
#include "engine/io/fibers.h"
#include "engine/processor/bounds.h"
#include "engine/processor/needs.h"
#include "engine/processor/proposer.h"
#include "engine/tables/store.h"

namespace perdure::processor {

class Overflow {
 public:
  struct Parts {
    io::Fibers& fibers;
    PartitionId partition;
    tables::Store& store;
    Handlers& handlers;
    Proposer& proposer;
    const Bounds& bounds;
  };
  explicit Overflow(const Parts& parts) : parts_(parts), offered_(parts.fibers) {}

  // An attempt is due. False: there is no contention, and the caller starts it.
  bool offer(const wire::InvocationId& id, bool is_awaited);
  void stopped(const wire::InvocationId& id) {
    if (!held_.empty()) held_.erase(id);
  }
  bool is_behind() const { return held_.size() > parts_.bounds.dispatched; }
  // Until cancelled. Errors: fenced; the store's, when rows cannot be read.
  Result<void> run();

 private:
  struct Held {
    bool is_awaited = false;
    bool is_proposed = false;
  };
  Result<void> decide_next();

  const Parts parts_;
  Usage<"processor.overflow", std::map<wire::InvocationId, Held>> held_;
  std::deque<wire::InvocationId> undecided_;  // Some may have been stopped since.
  io::Event offered_;
};

}  // namespace perdure::processor
