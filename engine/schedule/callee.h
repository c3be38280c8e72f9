// Finds the handler that a schedule calls, and names the invocations of it.
#pragma once

#include <string_view>

#include "engine/base/result.h"
#include "engine/io/random.h"
#include "engine/wire/schedule.h"
#include "engine/wire/schema.h"

namespace perdure::schedule {

struct Callee {
  wire::Target target;
  wire::Retention retention;
  wire::InputRules input;
};

// Errors: not_found, if the service or handler is not registered; invalid.
Result<Callee> find_callee(const wire::ScheduleDefinition& definition, const wire::Schema& schema,
                           const wire::EffectiveOptions& defaults);

// A workflow runs once for each key, so the time of the tick is appended to the key of a run.
wire::ScheduledRun plan_run(const Callee& callee, WallTime tick, io::Random& random);
// Triggers may share their time with each other and with a tick, so a random number follows it.
wire::ScheduledRun plan_triggered_run(const Callee& callee, WallTime now, io::Random& random);

// The words of the admin API and of SQL.
std::string_view name_of(wire::Overlap overlap);
std::string_view name_of(wire::CatchUp catch_up);

}  // namespace perdure::schedule
