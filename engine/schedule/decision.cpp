#include "engine/schedule/decision.h"

#include <algorithm>

#include "engine/base/check.h"

namespace perdure::schedule {
namespace {

bool is_due(std::optional<WallTime> tick, WallTime now) { return tick && *tick <= now; }

void drop_overdue(Decision& decision, wire::CatchUp policy, const Timetable& timetable,
                  WallTime now) {
  if (policy == wire::CatchUp::all || !is_due(timetable.first_after(decision.cursor), now)) return;
  const WallTime latest = timetable.last_in(decision.cursor, now);
  const bool keeps_latest = policy == wire::CatchUp::latest || now - latest <= lateness_max;
  const WallTime through = keeps_latest ? latest - std::chrono::milliseconds(1) : latest;
  decision.missed = timetable.count_in(decision.cursor, through);
  if (decision.missed > 0) decision.cursor = through;
}

void check_decision(const Decision& decision, const wire::ScheduleRow& row, WallTime now) {
  CHECK(decision.cursor >= row.cursor);
  CHECK(decision.cursor <= std::max(row.cursor, now));
  CHECK(std::ranges::is_sorted(decision.starts));
  CHECK(decision.starts.empty() || decision.starts.back() <= decision.cursor);
  if (row.definition.overlap == wire::Overlap::allow) return;
  CHECK(decision.starts.size() <= (row.running.empty() ? 1U : 0U));
}

}  // namespace

Decision decide(const wire::ScheduleRow& row, const Timetable& timetable, WallTime now,
                const Limits& limits) {
  CHECK(limits.starts > 0);
  Decision decision{.cursor = row.cursor, .queued = row.queued};
  if (row.is_paused) return decision;
  const wire::Overlap overlap = row.definition.overlap;
  const auto is_busy = [&] {
    return overlap != wire::Overlap::allow && !(row.running.empty() && decision.starts.empty());
  };
  const auto is_full = [&] { return decision.starts.size() >= limits.starts; };

  while (!decision.queued.empty() && !is_busy() && !is_full()) {
    decision.starts.push_back(decision.queued.front());
    decision.queued.erase(decision.queued.begin());
  }
  drop_overdue(decision, row.definition.catch_up, timetable, now);
  std::optional<WallTime> next = timetable.first_after(decision.cursor);
  for (; is_due(next, now); next = timetable.first_after(decision.cursor)) {
    if (!is_busy()) {
      if (is_full()) break;
      decision.starts.push_back(*next);
    } else if (overlap == wire::Overlap::skip) {
      next = timetable.last_in(decision.cursor, now);
      decision.skipped = timetable.count_in(decision.cursor, *next);
    } else {
      if (decision.queued.size() >= limits.queued) break;
      decision.queued.push_back(*next);
    }
    decision.cursor = *next;
  }
  decision.is_behind = !is_busy() && (is_due(next, now) || !decision.queued.empty());
  if (!is_due(next, now)) decision.wake_at = next;
  check_decision(decision, row, now);
  return decision;
}

// With the same timing the ticks go on as they were, so that a deployment script may repeat a PUT.
void define(wire::ScheduleRow& row, const wire::ScheduleDefinition& definition, WallTime at) {
  if (definition.timing != row.definition.timing) {
    row.anchor = std::chrono::floor<std::chrono::seconds>(at);
    row.cursor = std::max(row.cursor, at);
  }
  row.definition = definition;
  row.modified_at = at;
  row.error.clear();
}

void set_paused(wire::ScheduleRow& row, bool is_paused, WallTime at) {
  if (row.is_paused == is_paused) return;
  if (!is_paused) row.cursor = std::max(row.cursor, at);
  row.is_paused = is_paused;
  row.modified_at = at;
}

}  // namespace perdure::schedule
