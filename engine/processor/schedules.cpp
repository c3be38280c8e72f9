#include "engine/processor/schedules.h"

#include <algorithm>

#include "engine/base/knob.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/schedule/callee.h"
#include "engine/schedule/decision.h"
#include "engine/tables/flow.h"
#include "engine/tables/scan.h"
#include "engine/tables/schedules.h"

namespace perdure::processor {
namespace {

// The wall clock may be set at any time, so the leader reads it at least this often.
constexpr std::chrono::milliseconds clock_poll{500};
constexpr std::chrono::milliseconds held_poll{500};
constexpr std::chrono::milliseconds catch_up_pause{100};
constexpr Duration schedules_busy_pause = std::chrono::milliseconds(10);
constexpr Duration schedule_schema_wait = std::chrono::milliseconds(250);
constexpr Duration schema_fresh_for = std::chrono::seconds(1);
constexpr std::size_t schedules_scan_bytes = 64 << 10;
// A record takes no more schedules once it has this many, or starts this many invocations.
constexpr std::size_t advanced_per_record = 128;
// The inputs of the invocations that one decision starts, or that one record should.
constexpr std::uint64_t started_bytes_max = 1 << 20;

schedule::Limits limits_of(const wire::ScheduleRow& row) {
  schedule::Limits limits;
  limits.starts =
      std::clamp<std::size_t>(started_bytes_max / (row.payload_bytes + 1), 1, limits.starts);
  return limits;
}

}  // namespace

Result<void> Schedules::run() {
  while (true) {
    Result<void> done = changed_while_loading_ ? load() : advance_due();
    if (!done && done.error().code != Code::retry_later) return done;
    if (!done) {
      TRY_VOID(world_.fibers.sleep_until(world_.fibers.now() + schedules_busy_pause));
      continue;
    }
    Instant until = io::never;
    if (!wakes_.empty()) {
      const std::chrono::milliseconds away = wakes_.begin()->first - world_.clock.wall();
      if (away.count() <= 0) {
        world_.fibers.yield();
        continue;
      }
      until = world_.fibers.now() + std::min(away, clock_poll);
    }
    const Result<void> woken = changed_.wait(until);
    if (!woken && woken.error().code == Code::cancelled) return woken;
  }
}

Result<void> Schedules::load() {
  const tables::KeyRange all = tables::all_of(tables::schedule_kind);
  TRY(scan, store_.scan(all.from, all.to));
  while (true) {
    TRY(rows, scan->next(knob("processor.schedules_scan_bytes", schedules_scan_bytes)));
    if (rows.empty()) break;
    for (const auto& [key, value] : rows) {
      if (!changed_while_loading_->contains(key)) remember(key, value);
    }
  }
  changed_while_loading_.reset();
  return {};
}

void Schedules::changed(const RowChanged& change) {
  if (tables::kind_of(change.key) != tables::schedule_kind) return;
  if (changed_while_loading_) changed_while_loading_->insert(change.key);
  if (change.value) {
    remember(change.key, *change.value);
    changed_.notify_all();
  } else if (entries_.contains(change.key)) {
    wake(change.key, std::nullopt);
    entries_.erase(change.key);
  }
}

void Schedules::remember(const std::string& key, const std::string& value) {
  auto row = wire::decode<wire::ScheduleRow>(value);
  CHECK(row.has_value());
  Entry& entry = entries_[key];
  if (entry.row.born == row->born) report(entry.row, *row);
  if (entry.row.definition.timing != row->definition.timing || entry.row.anchor != row->anchor) {
    entry.timetable.reset();
  }
  entry.row = std::move(*row);
  wake(key, entry.not_before);
}

void Schedules::report(const wire::ScheduleRow& before, const wire::ScheduleRow& after) {
  io::Trace& trace = world_.trace;
  const std::string& name = after.definition.name;
  if (after.started > before.started) {
    trace.count("schedule.started", after.started - before.started);
    const std::chrono::milliseconds late = world_.clock.wall() - after.last->tick;
    trace.took("schedule.delay",
               std::clamp<std::chrono::milliseconds>(late, {}, std::chrono::years(1)));
  }
  if (after.skipped > before.skipped) {
    trace.count("schedule.skipped", after.skipped - before.skipped);
  }
  if (after.missed > before.missed) {
    trace.count("schedule.missed", after.missed - before.missed);
    trace.event(io::Level::info, "schedule.ticks.missed",
                {{"schedule", name}, {"ticks", after.missed - before.missed}});
  }
  if (!after.error.empty() && after.error != before.error) {
    trace.count("schedule.errors");
    trace.event(io::Level::warn, "schedule.held", {{"schedule", name}, {"why", after.error}});
  }
}

void Schedules::wake(const std::string& key, std::optional<WallTime> at) {
  Entry& entry = entries_.at(key);
  if (entry.wake_at) wakes_.erase({*entry.wake_at, key});
  entry.wake_at = at;
  if (at) wakes_.emplace(*at, key);
}

// Short pauses are measured by the wall clock too, and must not grow when it is set back.
void Schedules::notice_clock(WallTime now) {
  if (now >= std::exchange(last_seen_, now)) return;
  for (auto& [key, entry] : entries_) {
    entry.not_before = {};
    wake(key, WallTime());
  }
}

Result<void> Schedules::advance_due() {
  if (std::exchange(needs_schema_, false)) {
    // Without the metadata store, this node's schema is the best that is known.
    const auto caught_up = handlers_.catch_up_schema(world_.fibers.now() + schedule_schema_wait);
    if (!caught_up && caught_up.error().code == Code::cancelled) return caught_up;
    schema_fresh_until_ = world_.fibers.now() + schema_fresh_for;
  }
  const WallTime now = world_.clock.wall();
  notice_clock(now);
  std::vector<wire::Command> commands;
  std::vector<std::string> keys;
  std::size_t work = 0;
  std::uint64_t bytes = 0;
  while (!wakes_.empty() && wakes_.begin()->first <= now && !needs_schema_ &&
         work < knob("processor.advanced_per_record", advanced_per_record) &&
         bytes < started_bytes_max) {
    const std::string key = wakes_.begin()->second;
    wake(key, std::nullopt);
    ++work;
    auto advance = plan(key, now);
    if (!advance) continue;
    work += advance->runs.size();
    bytes += advance->runs.size() * entries_.at(key).row.payload_bytes;
    commands.push_back({.body = std::move(*advance)});
    keys.push_back(key);
  }
  if (commands.empty()) return {};
  const Result<Lsn> proposed = proposer_.propose(std::move(commands));
  if (proposed) return proposer_.wait_applied(*proposed);
  for (const std::string& key : keys) wake(key, now);
  return std::unexpected(proposed.error());
}

std::optional<wire::AdvanceSchedule> Schedules::plan(const std::string& key, WallTime now) {
  Entry& entry = entries_.at(key);
  const wire::ScheduleRow& row = entry.row;
  if (row.is_paused) return std::nullopt;
  // After a restore, the operator may still drop the ticks.
  if (handlers_.is_cluster_paused() || proposer_.is_disk_full()) {
    wake(key, now + held_poll);
    return std::nullopt;
  }
  if (!entry.timetable) {
    auto parsed = schedule::Timetable::of(row.definition.timing, row.anchor);
    if (!parsed) return hold(key, now, parsed.error().detail);
    entry.timetable = std::move(*parsed);
  }
  const Result<schedule::Callee> callee = callee_of(row);
  if (!callee) return hold(key, now, "target: " + callee.error().detail);

  schedule::Decision decision = schedule::decide(row, *entry.timetable, now, limits_of(row));
  if (!decision.changes(row) && row.error.empty()) {
    wake(key, decision.wake_at);
    return std::nullopt;
  }
  if (decision.is_behind) entry.not_before = now + catch_up_pause;
  wire::AdvanceSchedule advance{.name = row.definition.name,
                                .revision = row.revision,
                                .cursor = decision.cursor,
                                .queued = std::move(decision.queued),
                                .skipped = decision.skipped,
                                .missed = decision.missed};
  for (const WallTime tick : decision.starts) {
    advance.runs.push_back(schedule::plan_run(*callee, tick, world_.random));
    handlers_.begin_trace(advance.name, advance.runs.back());
  }
  return advance;
}

// The ticks stay behind the cursor, so the catch-up policy applies once the error is gone.
std::optional<wire::AdvanceSchedule> Schedules::hold(const std::string& key, WallTime now,
                                                     const std::string& error) {
  const wire::ScheduleRow& row = entries_.at(key).row;
  if (row.error == error) {
    wake(key, now + held_poll);
    return std::nullopt;
  }
  if (world_.fibers.now() >= schema_fresh_until_) {
    needs_schema_ = true;
    wake(key, now);
    return std::nullopt;
  }
  return wire::AdvanceSchedule{.name = row.definition.name,
                               .revision = row.revision,
                               .cursor = row.cursor,
                               .queued = row.queued,
                               .error = error};
}

Result<schedule::Callee> Schedules::callee_of(const wire::ScheduleRow& row) {
  const wire::Schema* schema = handlers_.schema();
  if (schema == nullptr) return fail(Code::not_found, "no service is registered");
  const wire::EffectiveOptions* defaults = handlers_.handler_defaults();
  return schedule::find_callee(row.definition, *schema,
                               defaults != nullptr ? *defaults : wire::EffectiveOptions());
}

}  // namespace perdure::processor
