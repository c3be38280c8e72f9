// Decides what becomes of the ticks of a schedule that are due. It has no I/O and no clock.
//
//     due ticks ── catch-up ──► missed
//         └──────── overlap ──► skipped
//                      ├──────► queued ──┐ when nothing runs
//                      └──────► started ◄┘
//
// Invariant: each tick in (row.cursor, cursor] is missed, skipped, queued or started, and only one
// of these. The cursor never decreases, so a clock that is set back repeats no tick.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "engine/schedule/timetable.h"
#include "engine/wire/schedule.h"

namespace perdure::schedule {

// Under CatchUp::none, a tick that is later than this is missed.
inline constexpr std::chrono::milliseconds lateness_max = std::chrono::seconds(1);

struct Limits {
  std::size_t starts = 100;  // in one decision; at least 1
  std::size_t queued = 100;  // Further ticks stay behind the cursor, and become overdue.
};

struct Decision {
  WallTime cursor;
  std::vector<WallTime> queued;
  std::vector<WallTime> starts;
  std::uint64_t skipped = 0, missed = 0;
  bool is_behind = false;  // More ticks would start but for `Limits::starts`.
  // When to decide again if the row does not change before. Absent: only after a change.
  std::optional<WallTime> wake_at;

  bool changes(const wire::ScheduleRow& row) const {
    return cursor != row.cursor || !starts.empty();
  }
};

Decision decide(const wire::ScheduleRow& row, const Timetable& timetable, WallTime now,
                const Limits& limits = {});

// These change a row as the operator's commands do, at the time of their record.
void define(wire::ScheduleRow& row, const wire::ScheduleDefinition& definition, WallTime at);
void set_paused(wire::ScheduleRow& row, bool is_paused, WallTime at);

}  // namespace perdure::schedule
