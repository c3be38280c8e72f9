// What is stored of a schedule, and the commands that change it (docs/design/schedules.md). All of
// it needs `release_6`.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/wire/invocation.h"

namespace perdure::wire {

// What a tick does while an earlier invocation of its schedule has not ended.
enum class Overlap : std::uint8_t { allow = 0, skip = 1, queue = 2 };
// Which of the ticks that the leader finds overdue still count.
enum class CatchUp : std::uint8_t { all = 0, latest = 1, none = 2 };

struct ScheduleTiming {
  std::string cron;  // empty: `every` applies
  std::chrono::milliseconds every{0};
  std::string timezone;
  friend bool operator==(const ScheduleTiming&, const ScheduleTiming&) = default;
  static constexpr auto fields =
      list(field(1, "cron", &ScheduleTiming::cron), field(2, "every", &ScheduleTiming::every),
           field(3, "timezone", &ScheduleTiming::timezone));
};

struct ScheduleDefinition {
  std::string name;
  std::string target;  // "Service/handler" or "Object/key/handler"
  std::string scope, limit_key;
  ScheduleTiming timing;
  Overlap overlap = Overlap::allow;
  CatchUp catch_up = CatchUp::all;
  static constexpr auto fields = list(field(1, "name", &ScheduleDefinition::name),
                                      field(2, "target", &ScheduleDefinition::target),
                                      field(3, "scope", &ScheduleDefinition::scope),
                                      field(4, "limit_key", &ScheduleDefinition::limit_key),
                                      field(5, "timing", &ScheduleDefinition::timing),
                                      field(6, "overlap", &ScheduleDefinition::overlap),
                                      field(7, "catch_up", &ScheduleDefinition::catch_up));
};

// What each invocation gets. It has a row of its own, which a leader does not keep in memory.
struct SchedulePayload {
  std::string input;
  std::vector<KeyValue> headers;
  static constexpr auto fields = list(field(1, "input", &SchedulePayload::input),
                                      field(2, "headers", &SchedulePayload::headers));
};

// An invocation that a schedule has started.
struct StartedRun {
  InvocationId id;
  WallTime tick;
  std::uint32_t number = 0;  // the completion id under which its end is reported
  static constexpr auto fields =
      list(field(1, "id", &StartedRun::id), field(2, "tick", &StartedRun::tick),
           field(3, "number", &StartedRun::number));
};

struct ScheduleRow {
  ScheduleDefinition definition;
  std::uint64_t payload_bytes = 0;
  Lsn born;      // of the record that created it
  Lsn revision;  // of the record that changed it last
  WallTime created_at, modified_at;
  WallTime anchor;  // the ticks of `every` are whole intervals after this
  WallTime cursor;  // Every tick up to this time is dealt with. It never decreases.
  bool is_paused = false;
  std::vector<WallTime> queued;     // ticks that wait for `running` to end
  std::vector<StartedRun> running;  // Those that began under Overlap::allow are not tracked.
  std::optional<StartedRun> last;
  std::uint64_t started = 0, skipped = 0, missed = 0;
  std::string error;  // why no invocation can start
  static constexpr auto fields = list(
      field(1, "definition", &ScheduleRow::definition),
      field(2, "payload_bytes", &ScheduleRow::payload_bytes), field(3, "born", &ScheduleRow::born),
      field(4, "revision", &ScheduleRow::revision),
      field(5, "created_at", &ScheduleRow::created_at),
      field(6, "modified_at", &ScheduleRow::modified_at), field(7, "anchor", &ScheduleRow::anchor),
      field(8, "cursor", &ScheduleRow::cursor), field(9, "is_paused", &ScheduleRow::is_paused),
      field(10, "queued", &ScheduleRow::queued), field(11, "running", &ScheduleRow::running),
      field(12, "last", &ScheduleRow::last), field(13, "started", &ScheduleRow::started),
      field(14, "skipped", &ScheduleRow::skipped), field(15, "missed", &ScheduleRow::missed),
      field(16, "error", &ScheduleRow::error));
};

// An invocation to start, with everything that depends on the schema, a clock or randomness.
struct ScheduledRun {
  InvocationId id;
  Target target;
  Retention retention;
  std::uint64_t random_seed = 0;
  WallTime tick;
  std::string traceparent = {};  // ignored below `release_8`
  static constexpr auto fields = list(
      field(1, "id", &ScheduledRun::id), field(2, "target", &ScheduledRun::target),
      field(3, "retention", &ScheduledRun::retention),
      field(4, "random_seed", &ScheduledRun::random_seed), field(5, "tick", &ScheduledRun::tick),
      field(6, "traceparent", &ScheduledRun::traceparent));
};

// Creates a schedule, or replaces its definition.
struct PutSchedule {
  ScheduleDefinition definition;
  SchedulePayload payload;
  std::optional<bool> is_paused;  // absent: as before
  static constexpr auto fields = list(field(1, "definition", &PutSchedule::definition),
                                      field(2, "payload", &PutSchedule::payload),
                                      field(3, "is_paused", &PutSchedule::is_paused));
};

struct DeleteSchedule {
  std::string name;
  static constexpr auto fields = list(field(1, "name", &DeleteSchedule::name));
};

struct PauseSchedule {
  std::string name;
  bool is_paused = false;
  static constexpr auto fields = list(field(1, "name", &PauseSchedule::name),
                                      field(2, "is_paused", &PauseSchedule::is_paused));
};

// An operator starts an invocation outside the timetable. It starts even if the schedule has been
// deleted since the operator read it.
struct TriggerSchedule {
  std::string name;
  ScheduledRun run;
  SchedulePayload payload;
  static constexpr auto fields =
      list(field(1, "name", &TriggerSchedule::name), field(2, "run", &TriggerSchedule::run),
           field(3, "payload", &TriggerSchedule::payload));
};

// The leader's decision about the ticks up to `cursor`. It has no effect unless the row still has
// the revision that the decision was made from.
struct AdvanceSchedule {
  std::string name;
  Lsn revision;
  WallTime cursor;
  std::vector<WallTime> queued;
  std::vector<ScheduledRun> runs;
  std::uint64_t skipped = 0, missed = 0;  // added to the row's
  std::string error;
  static constexpr auto fields = list(
      field(1, "name", &AdvanceSchedule::name), field(2, "revision", &AdvanceSchedule::revision),
      field(3, "cursor", &AdvanceSchedule::cursor), field(4, "queued", &AdvanceSchedule::queued),
      field(5, "runs", &AdvanceSchedule::runs), field(6, "skipped", &AdvanceSchedule::skipped),
      field(7, "missed", &AdvanceSchedule::missed), field(8, "error", &AdvanceSchedule::error));
};

// A schedule waits for its invocations as a caller does. This is its address in a Waiter, and it
// determines the schedule's partition. No service has an empty name, so no invocation has this id.
inline InvocationId schedule_id(std::string_view name) {
  return {.partition_key = keyed_partition_key(name), .uuid = workflow_uuid("", name)};
}

// No invocation waits for a message of this type, which is not a notification.
inline constexpr MessageType schedule_notification = MessageType::end;
inline bool is_schedule(const Waiter& waiter) {
  return waiter.notification == schedule_notification;
}

inline constexpr std::string_view schedule_name_header = "x-perdure-schedule";
inline constexpr std::string_view schedule_time_header = "x-perdure-schedule-time";
inline constexpr std::string_view schedule_manual_header = "x-perdure-schedule-manual";

}  // namespace perdure::wire
