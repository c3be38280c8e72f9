// Suspend: the attempt has ended, waiting.  What it waits for may have come between its
// last look and this record, and then it goes on: that closes the race without a lock.  An
// invocation that is queued has no attempt yet, so an earlier one of the same id said this.
#include "engine/processor/commands.h"
#include "engine/processor/flow_rows.h"
#include "engine/processor/future.h"
#include "engine/processor/gather.h"

namespace perdure::processor {

void reads(Gather& gather, const wire::Suspend& suspend) { gather.looks_at_lock(suspend.id); }

void on(Context& context, const wire::Suspend& suspend) {
  Live* live = context.attempted(suspend.id);
  if (!live || context.queued(*live)) return;
  if (settle(suspend.awaiting, live->row.journal) != Settled::open) return context.resume(*live);
  context.change(*live).status = tables::Suspended{.awaiting = suspend.awaiting};
  leave_flow(context, *live);
  context.changes.list.push_back(Stopped{.id = suspend.id});
}

}  // namespace perdure::processor
