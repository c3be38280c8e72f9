// Fire: a timer is due.  The leader's clock decided when it tried; the record's time and
// the timer's row decide whether: a timer that is not there fires nothing, one that is
// early stays.
#include <algorithm>

#include "engine/processor/commands.h"
#include "engine/processor/flow_rows.h"
#include "engine/processor/gather.h"
#include "engine/processor/hooks.h"
#include "engine/processor/promise_expiry.h"

namespace perdure::processor {
namespace {

tables::Timer timer_of(const wire::Fire& fire) {
  return {.due = fire.due,
          .kind = fire.kind,
          .id = fire.id,
          .completion_id = fire.completion_id,
          .arrival = fire.kind == wire::TimerKind::start ? fire.arrival : 0};
}

void begin(Context& context, const tables::Timer& timer) {
  Live* live = context.live(timer.id);
  if (!live || !std::holds_alternative<tables::Scheduled>(live->row.status)) return;
  context.admit(*live);
}

void wake(Context& context, const tables::Timer& timer) {
  Live* live = context.live(timer.id);
  if (!live) return;
  std::erase_if(context.change(*live).open_sleeps, [&](const tables::OpenSleep& sleep) {
    return sleep.due == timer.due && sleep.completion_id == timer.completion_id;
  });
  context.complete(*live, wire::MessageType::sleep_completion, timer.completion_id, wire::Void{});
}

void retry(Context& context, const tables::Timer& timer) {
  if (Live* live = context.live(timer.id)) end_backoff(context, *live);
}

}  // namespace

void reads(Gather& gather, const wire::Fire& fire) {
  const std::string* timer = gather.row(tables::timer_key(timer_of(fire)));
  if (fire.kind == wire::TimerKind::promise) return promise_expires(gather, fire.id, timer);
  if (fire.kind == wire::TimerKind::sleep) return gather.notified(fire.id);
  gather.looks_at_lock(fire.id);
  if (fire.kind == wire::overdue_timer) gather.may_be_reported(fire.id);
}

void on(Context& context, const wire::Fire& fire) {
  const tables::Timer timer = timer_of(fire);
  const std::string* row = context.store.get(tables::timer_key(timer));
  if (!row) return;
  if (fire.due > context.at) return context.changes.list.push_back(TimerAdded{.timer = timer});
  const std::string value = *row;
  context.remove_timer(timer);
  if (Live* live = fire.kind == wire::overdue_timer ? context.live(fire.id) : nullptr)
    return report_overdue(context, *live);
  switch (fire.kind) {
    case wire::TimerKind::start: return begin(context, timer);
    case wire::TimerKind::sleep: return wake(context, timer);
    case wire::TimerKind::promise: return expire_promise(context, timer, value);
    case wire::TimerKind::retry: return retry(context, timer);
  }
}

}  // namespace perdure::processor
