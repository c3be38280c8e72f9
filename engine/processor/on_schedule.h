// Applies the commands of schedules. Their invocations always go through the outbox, even to this
// partition, so these functions read only the schedule's own two rows.
#pragma once

#include "engine/processor/commands.h"
#include "engine/wire/schedule.h"

namespace perdure::processor {

// The invocation that a schedule waited for as `waiter` has ended.
void end_scheduled_run(Context& context, const wire::Waiter& waiter);

}  // namespace perdure::processor
