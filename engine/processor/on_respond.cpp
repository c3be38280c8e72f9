// Respond: the answer of another invocation.  Whoever asked may have ended meanwhile, and another
// invocation begun under the same id: `born` tells them apart, and that one is told nothing.
#include <algorithm>

#include "engine/processor/commands.h"
#include "engine/processor/gather.h"
#include "engine/processor/on_schedule.h"

namespace perdure::processor {

void reads(Gather& gather, const wire::Respond& respond) { gather.responded_to(respond.to); }

void on(Context& context, const wire::Respond& respond) {
  if (wire::is_schedule(respond.to)) return end_scheduled_run(context, respond.to);
  Live* live = context.live(respond.to.invocation);
  if (!live || !wire::is_notification(respond.to.notification)) return;
  if (respond.to.born != live->row.born) return;
  std::erase_if(context.change(*live).open_calls, [&](const tables::OpenCall& call) {
    return call.completion_id == respond.to.completion_id;
  });
  context.complete(*live, respond.to.notification, respond.to.completion_id, respond.result);
}

}  // namespace perdure::processor
