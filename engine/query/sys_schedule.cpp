// The table of schedules.
#include "engine/query/raw_rows.h"
#include "engine/schedule/callee.h"
#include "engine/schedule/timetable.h"
#include "engine/tables/schedules.h"

namespace perdure::query {
namespace {

using Schedule = wire::ScheduleRow;

class ScheduleRows {
 public:
  ScheduleRows(const Reading& reading, const Wanted& /*wanted*/)
      : all_(reading, tables::schedule_kind) {}

  Result<bool> next() {
    TRY(found, all_.next());
    if (found == nullptr) return false;
    TRY(row, wire::decode<Schedule>(found->second));
    row_ = std::move(row);
    return true;
  }
  const Schedule& row() const { return row_; }

 private:
  RawRowsOfAll all_;
  Schedule row_;
};

Value count_value(std::uint64_t count) { return static_cast<std::int64_t>(count); }

Value next_run_value(const Schedule& row) {
  const auto timetable = schedule::Timetable::of(row.definition.timing, row.anchor);
  if (!timetable || row.is_paused) return {};
  return time_or_null(timetable->first_after(row.cursor));
}

using ScheduleCell = Cell<Schedule>;

constexpr std::array schedule_cells = {
    ScheduleCell{{"name", Type::text, "Name of the schedule."},
                 [](const Schedule& s) -> Value { return s.definition.name; }},
    ScheduleCell{{"target", Type::text, "`Service/handler` or `Object/key/handler`."},
                 [](const Schedule& s) -> Value { return s.definition.target; }},
    ScheduleCell{{"scope", Type::text, "Scope of its invocations."},
                 [](const Schedule& s) { return text_or_null(s.definition.scope); }},
    ScheduleCell{{"limit_key", Type::text, "Limit key of its invocations."},
                 [](const Schedule& s) { return text_or_null(s.definition.limit_key); }},
    ScheduleCell{{"cron", Type::text, "The cron expression, unless it has an interval."},
                 [](const Schedule& s) { return text_or_null(s.definition.timing.cron); }},
    ScheduleCell{{"every", Type::span, "The interval, unless it has a cron expression."},
                 [](const Schedule& s) {
                   const wire::ScheduleTiming& timing = s.definition.timing;
                   return timing.cron.empty() ? span_value(timing.every) : Value();
                 }},
    ScheduleCell{{"timezone", Type::text, "Time zone of the cron expression."},
                 [](const Schedule& s) -> Value { return s.definition.timing.timezone; }},
    ScheduleCell{{"overlap", Type::text, "`allow`, `skip` or `queue`."},
                 [](const Schedule& s) -> Value {
                   return std::string(schedule::name_of(s.definition.overlap));
                 }},
    ScheduleCell{{"catch_up", Type::text, "`all`, `latest` or `none`."},
                 [](const Schedule& s) -> Value {
                   return std::string(schedule::name_of(s.definition.catch_up));
                 }},
    ScheduleCell{{"paused", Type::truth, "Whether it is paused."},
                 [](const Schedule& s) { return count_value(s.is_paused ? 1 : 0); }},
    ScheduleCell{{"next_run_at", Type::time,
                  "The next tick. It is in the past while the schedule is behind, and null while "
                  "it is paused."},
                 next_run_value},
    ScheduleCell{{"last_run_at", Type::time, "The tick that started the latest invocation."},
                 [](const Schedule& s) { return s.last ? time_or_null(s.last->tick) : Value(); }},
    ScheduleCell{{"last_invocation_id", Type::text, "ID of the latest invocation."},
                 [](const Schedule& s) { return s.last ? Value(s.last->id.text()) : Value(); }},
    ScheduleCell{{"running", Type::uint64,
                  "Invocations that have not ended. They are not counted under `allow`."},
                 [](const Schedule& s) { return count_value(s.running.size()); }},
    ScheduleCell{{"queued", Type::uint64, "Ticks that wait for an invocation to end."},
                 [](const Schedule& s) { return count_value(s.queued.size()); }},
    ScheduleCell{{"started", Type::uint64, "Invocations started, including manual ones."},
                 [](const Schedule& s) { return count_value(s.started); }},
    ScheduleCell{{"skipped", Type::uint64, "Ticks dropped by the overlap policy."},
                 [](const Schedule& s) { return count_value(s.skipped); }},
    ScheduleCell{{"missed", Type::uint64, "Ticks dropped by the catch-up policy."},
                 [](const Schedule& s) { return count_value(s.missed); }},
    ScheduleCell{{"error", Type::text, "Why it cannot start invocations."},
                 [](const Schedule& s) { return text_or_null(s.error); }},
    ScheduleCell{{"created_at", Type::time, "Time of creation."},
                 [](const Schedule& s) { return time_or_null(s.created_at); }},
    ScheduleCell{{"modified_at", Type::time, "When it was last replaced, paused or resumed."},
                 [](const Schedule& s) { return time_or_null(s.modified_at); }}};
constexpr auto schedule_columns = columns_of(schedule_cells);

}  // namespace

constexpr Table sys_schedule = {"sys_schedule", "The schedules and their progress.", "name",
                                schedule_columns, open_cells<ScheduleRows, schedule_cells>};

}  // namespace perdure::query
