// Asks handlers that have a slot of flow control to suspend while they only wait.
//
// A caller that keeps its slot while it waits for a callee under the same concurrency limit may
// keep that callee from running. The inactivity timeout would end that wait, but only after a
// minute for each caller, so the caller is asked once it has been silent for 20 ms. Other callers
// keep their slots: that is how a limit bounds the calls to a downstream service. Any handler that
// has been silent for a second is asked while its scope waits for the shard's attempts.
#pragma once

#include <map>

#include "engine/base/usage.h"
#include "engine/flow/scheduler.h"
#include "engine/io/fibers.h"
#include "engine/processor/changes.h"
#include "engine/processor/needs.h"
#include "engine/tables/rows.h"
#include "engine/tables/store.h"

namespace perdure::processor {

class IdleCallers {
 public:
  IdleCallers(tables::Store& store, Handlers& handlers, const flow::Scheduler& scheduler)
      : store_(store), handlers_(handlers), scheduler_(scheduler) {}

  // Returns whether next_look() has become earlier.
  bool called(const Called& change, Instant now);
  // Parks. Returns how many handlers it has asked. Errors: the store's.
  Result<std::size_t> look(Instant now);
  Instant next_look() const;

 private:
  Result<bool> may_block_callee(const wire::InvocationId& id);
  Result<std::size_t> look_at_recent(Instant now);
  Result<std::size_t> look_at_all(Instant now);

  tables::Store& store_;
  Handlers& handlers_;
  const flow::Scheduler& scheduler_;
  // When each caller made its last call.
  Usage<"processor.recent_callers", std::map<wire::InvocationId, Instant>> recent_;
  Instant next_recent_ = io::never;
  Instant next_all_ = io::never;
};

}  // namespace perdure::processor
