// Applies the commands of schedules. Their invocations always go through the outbox, even to this
// partition, so these functions read only the schedule's own two rows.
#pragma once

#include "engine/processor/context.h"
#include "engine/wire/schedule.h"

namespace perdure::processor {

void on(Context& context, const wire::PutSchedule& put);
void on(Context& context, const wire::DeleteSchedule& remove);
void on(Context& context, const wire::PauseSchedule& pause);
void on(Context& context, const wire::TriggerSchedule& trigger);
void on(Context& context, const wire::AdvanceSchedule& advance);

// The invocation that a schedule waited for as `waiter` has ended.
void end_scheduled_run(Context& context, const wire::Waiter& waiter);

}  // namespace perdure::processor
