// Asks handlers that have a slot of flow control to suspend while they only wait.
//
// A caller that keeps its slot while it waits for a callee may keep that callee from getting one.
// The inactivity timeout would end that wait, but only after a minute for each caller. So a caller
// under a concurrency limit is asked after 20 ms if it shares a limit with its callee, and
// otherwise after a second, which also covers longer chains of calls. Any handler that has been
// silent for a second is asked while its scope waits for the shard's attempts.
#pragma once

#include <map>
#include <optional>
#include <vector>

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
  struct Caller {
    Instant since;
    std::optional<wire::Target> callee;  // absent: unknown, or more than one
  };

  Result<std::optional<tables::InvocationRow>> running_caller(const wire::InvocationId& id);
  Result<std::size_t> look_at_recent(Instant now);
  Result<std::size_t> look_at_all(Instant now);

  tables::Store& store_;
  Handlers& handlers_;
  const flow::Scheduler& scheduler_;
  std::map<wire::InvocationId, Caller> recent_;
  Instant next_recent_ = io::never;
  Instant next_all_ = io::never;
};

}  // namespace perdure::processor
