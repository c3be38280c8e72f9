// Cancel, and Signal number 1, which is the same: ask an invocation to end.  One that
// has not begun ends here; another is told, and woken up to hear it.
#include "engine/base/match.h"
#include "engine/processor/commands.h"
#include "engine/processor/flow_rows.h"
#include "engine/processor/gather.h"

namespace perdure::processor {

void reads(Gather& gather, const wire::Cancel& cancel) { gather.ends(cancel.id); }

void on(Context& context, const wire::Cancel& cancel) {
  Live* live = context.live(cancel.id);
  if (!live) return;
  if (std::holds_alternative<tables::Scheduled>(live->row.status) || context.queued(*live) ||
      waits_for_first_slot(live->row)) {
    return context.finish(*live, canceled(), Keep::nothing);
  }
  context.notify(*live, wire::MessageType::signal_notification,
                 wire::Notification::of_signal(wire::cancel_signal, wire::Void{}));
  if (!std::holds_alternative<tables::Active>(live->row.status)) context.resume(*live);
  if (context.uses(wire::prompt_cancel)) end_backoff(context, *live);
}

}  // namespace perdure::processor
