// Kill: the invocation ends now, whatever its handler thinks, and so do those it called
// and still waits for.
#include "engine/processor/commands.h"
#include "engine/processor/flow_rows.h"
#include "engine/processor/gather.h"

namespace perdure::processor {

void reads(Gather& gather, const wire::Kill& kill) { gather.ends(kill.id); }

void on(Context& context, const wire::Kill& kill) {
  Live* live = context.live(kill.id);
  if (!live) return;
  if (std::holds_alternative<tables::Scheduled>(live->row.status) || context.queued(*live) ||
      waits_for_first_slot(live->row)) {
    return context.finish(*live, killed(), Keep::nothing, wire::HookEvent::killed);
  }
  context.kill_calls(*live);
  context.finish(*live, killed(), Keep::as_retained, wire::HookEvent::killed);
}

}  // namespace perdure::processor
