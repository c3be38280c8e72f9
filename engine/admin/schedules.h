// The routes under /schedules, and what they need of the partitions that store schedules.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "engine/admin/routes.h"
#include "engine/wire/schedule.h"

namespace perdure::admin {

// All functions but is_enabled() park. What they read has every change that was acknowledged
// before the call. Errors: those of Partitions.
class Schedules {
 public:
  struct Stored {
    wire::ScheduleRow row;
    wire::SchedulePayload payload;
  };

  virtual ~Schedules() = default;
  virtual bool is_enabled() const = 0;  // Every node knows `wire::release_6`.
  virtual Result<std::optional<Stored>> get(std::string_view name, Instant deadline) = 0;
  virtual Result<std::vector<wire::ScheduleRow>> list(Instant deadline) = 0;  // in no order
  // Waits until the partition of `name` takes the commands of schedules, and returns the number of
  // schedules that it has.
  virtual Result<std::size_t> prepare_to_create(std::string_view name, Instant deadline) = 0;
  // Gives the run a trace context, if tracing is on.
  virtual void begin_trace(const std::string& /*schedule*/, wire::ScheduledRun& /*run*/) {}
};

MaybeReply list_schedules(Call& call);
MaybeReply get_schedule(Call& call);
MaybeReply put_schedule(Call& call);
MaybeReply delete_schedule(Call& call);
MaybeReply pause_schedule(Call& call);
MaybeReply resume_schedule(Call& call);
MaybeReply trigger_schedule(Call& call);

}  // namespace perdure::admin
