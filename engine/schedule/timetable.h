// The instants at which a schedule ticks.
//
// When a zone's clocks change, a cron expression that matches every hour follows real time: it has
// no ticks in a skipped hour, and ticks in both passes of a repeated one. Any other expression
// ticks once at the change for all its skipped times, and only in the first pass.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/schedule/cron.h"
#include "engine/schedule/zone.h"
#include "engine/wire/schedule.h"

namespace perdure::schedule {

class Timetable {
 public:
  static constexpr std::chrono::milliseconds every_min{10};
  static constexpr std::chrono::milliseconds every_max = std::chrono::days(36'500);
  static constexpr std::uint64_t counted_max = 10'000;

  // `anchor` is as in wire::ScheduleRow. Error: invalid, beginning with the field's name.
  static Result<Timetable> of(const wire::ScheduleTiming& timing, WallTime anchor);

  // Absent: there is none before the year 10,000.
  std::optional<WallTime> first_after(WallTime time) const;
  // The last tick in (after, through]. There must be one.
  WallTime last_in(WallTime after, WallTime through) const;
  // The ticks in (after, through]. Those of a cron expression are counted up to `counted_max`.
  std::uint64_t count_in(WallTime after, WallTime through) const;

  const Zone& zone() const { return zone_; }

 private:
  explicit Timetable(Zone zone) : zone_(std::move(zone)) {}
  std::optional<std::chrono::sys_seconds> cron_after(std::chrono::sys_seconds time) const;
  std::optional<std::chrono::sys_seconds> in_second_pass(std::chrono::sys_seconds time) const;
  std::int64_t intervals_through(WallTime time) const;

  Zone zone_;
  std::optional<Cron> cron_;
  std::chrono::milliseconds every_{0};
  WallTime anchor_;
};

}  // namespace perdure::schedule
