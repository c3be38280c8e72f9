// Pause and Resume: attempts stop until somebody says go on.  Only what has begun can be
// paused; a queued or scheduled invocation is left alone.
#include "engine/processor/commands.h"
#include "engine/processor/flow_rows.h"
#include "engine/processor/gather.h"
#include "engine/processor/history.h"
#include "engine/processor/hooks.h"

namespace perdure::processor {
namespace {

bool has_begun(Context& context, const Live& live) {
  return !std::holds_alternative<tables::Scheduled>(live.row.status) && !context.queued(live) &&
         !waits_for_first_slot(live.row);
}

}  // namespace

void reads(Gather& gather, const wire::Pause& pause) {
  gather.looks_at_lock(pause.id);
  gather.may_be_reported(pause.id);
}

void on(Context& context, const wire::Pause& pause) {
  Live* live = context.live(pause.id);
  if (!live || !has_begun(context, *live) || context.is_outdated(*live)) return;
  if (std::holds_alternative<tables::Paused>(live->row.status)) return;
  context.change(*live).status = tables::Paused{.last_failure = pause.last_failure};
  leave_flow(context, *live);
  context.changes.list.push_back(
      Stopped{.id = pause.id, .pause = {{live->row.target, pause.last_failure}}});
  record_event(context, *live, tables::EventType::paused, pause.error);
  report_pause(context, *live, pause);
}

void reads(Gather& gather, const wire::Resume& resume) { gather.looks_at_lock(resume.id); }

// Also tries again at once what is running and backing off: an attempt is due either way.
void on(Context& context, const wire::Resume& resume) {
  Live* live = context.live(resume.id);
  if (!live || !has_begun(context, *live)) return;
  const bool running = std::holds_alternative<tables::Active>(live->row.status);
  if (running && tables::waits_in_flow(live->row)) return end_backoff(context, *live);
  if (running) return context.changes.list.push_back(Run{.id = resume.id});
  if (resume.deployment) context.change(*live).deployment = *resume.deployment;
  context.resume(*live);
}

}  // namespace perdure::processor
