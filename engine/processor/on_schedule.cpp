#include "engine/processor/on_schedule.h"

#include <optional>
#include <string>
#include <utility>

#include "engine/processor/gather.h"
#include "engine/schedule/decision.h"
#include "engine/tables/schedules.h"
#include "engine/wire/features.h"
#include "engine/wire/time_text.h"

namespace perdure::processor {
namespace {

std::optional<wire::ScheduleRow> read_schedule(Context& context, const wire::InvocationId& id) {
  const std::string* bytes = context.store.get(tables::schedule_key(id));
  if (bytes == nullptr) return std::nullopt;
  auto row = wire::decode<wire::ScheduleRow>(*bytes);
  CHECK(row.has_value());
  return std::move(*row);
}

void write_schedule(Context& context, const wire::InvocationId& id, wire::ScheduleRow& row) {
  row.revision = context.partition.applied;
  const tables::Key key = tables::schedule_key(id);
  std::string bytes = wire::encode(row);
  context.store.put(key, bytes);
  context.changes.list.emplace_back(RowChanged{.key = key.str(), .value = std::move(bytes)});
}

wire::Invoke scheduled_invoke(const Context& context, const std::string& name,
                              const wire::ScheduledRun& run, const wire::SchedulePayload& payload) {
  wire::Invoke invoke{.id = run.id,
                      .target = run.target,
                      .headers = payload.headers,
                      .input = payload.input,
                      .retention = run.retention,
                      .random_seed = run.random_seed,
                      .trigger = wire::Trigger{.kind = wire::TriggerKind::schedule, .name = name}};
  if (context.uses(wire::release_8)) invoke.traceparent = run.traceparent;
  if (!context.uses(wire::repairs)) invoke.retention.failure = {};
  const WallTime tick = std::clamp(run.tick, WallTime(), wire::instant_text_max);
  invoke.headers.push_back({std::string(wire::schedule_name_header), name});
  invoke.headers.push_back(
      {std::string(wire::schedule_time_header), wire::instant_text(tick, 3, "Z")});
  return invoke;
}

// Counts the run in `row`. Returns the waiter by which the schedule learns of its end, if it must.
std::optional<wire::Waiter> note_run(const wire::InvocationId& id, wire::ScheduleRow& row,
                                     const wire::ScheduledRun& run) {
  const auto number = static_cast<std::uint32_t>(++row.started);
  row.last = wire::StartedRun{.id = run.id, .tick = run.tick, .number = number};
  if (row.definition.overlap == wire::Overlap::allow) return std::nullopt;
  row.running.push_back(*row.last);
  return wire::Waiter{.invocation = id,
                      .notification = wire::schedule_notification,
                      .completion_id = number,
                      .born = row.born};
}

}  // namespace

void reads(Gather& gather, const wire::PutSchedule& put) {
  gather.have(tables::schedule_key(wire::schedule_id(put.definition.name)));
}

void on(Context& context, const wire::PutSchedule& put) {
  if (!context.uses(wire::release_6)) return;
  const wire::InvocationId id = wire::schedule_id(put.definition.name);
  wire::ScheduleRow row =
      read_schedule(context, id)
          .value_or(wire::ScheduleRow{.born = context.partition.applied, .created_at = context.at});
  schedule::define(row, put.definition, context.at);
  if (put.is_paused) schedule::set_paused(row, *put.is_paused, context.at);
  std::string payload = wire::encode(put.payload);
  row.payload_bytes = payload.size();
  context.store.put(tables::schedule_payload_key(id), std::move(payload));
  write_schedule(context, id, row);
}

void reads(Gather& gather, const wire::DeleteSchedule& remove) {
  gather.have(tables::schedule_key(wire::schedule_id(remove.name)));
}

void on(Context& context, const wire::DeleteSchedule& remove) {
  const wire::InvocationId id = wire::schedule_id(remove.name);
  const tables::Key key = tables::schedule_key(id);
  if (context.store.get(key) == nullptr) return;
  context.store.erase(key);
  context.store.erase(tables::schedule_payload_key(id));
  context.changes.list.emplace_back(RowChanged{.key = key.str(), .value = std::nullopt});
}

void reads(Gather& gather, const wire::PauseSchedule& pause) {
  gather.have(tables::schedule_key(wire::schedule_id(pause.name)));
}

void on(Context& context, const wire::PauseSchedule& pause) {
  const wire::InvocationId id = wire::schedule_id(pause.name);
  auto row = read_schedule(context, id);
  if (!row) return;
  schedule::set_paused(*row, pause.is_paused, context.at);
  write_schedule(context, id, *row);
}

void reads(Gather& gather, const wire::TriggerSchedule& trigger) {
  gather.have(tables::schedule_key(wire::schedule_id(trigger.name)));
}

void on(Context& context, const wire::TriggerSchedule& trigger) {
  if (!context.uses(wire::release_6)) return;
  const wire::InvocationId id = wire::schedule_id(trigger.name);
  wire::Invoke invoke = scheduled_invoke(context, trigger.name, trigger.run, trigger.payload);
  invoke.headers.push_back({std::string(wire::schedule_manual_header), "true"});
  if (auto row = read_schedule(context, id)) {
    invoke.waiter = note_run(id, *row, trigger.run);
    write_schedule(context, id, *row);
  }
  context.send_by_outbox(trigger.run.id, {.body = std::move(invoke)});
}

void reads(Gather& gather, const wire::AdvanceSchedule& advance) {
  gather.have(tables::schedule_key(wire::schedule_id(advance.name)));
  gather.have(tables::schedule_payload_key(wire::schedule_id(advance.name)));
}

void on(Context& context, const wire::AdvanceSchedule& advance) {
  const wire::InvocationId id = wire::schedule_id(advance.name);
  auto row = read_schedule(context, id);
  if (!row || row->revision != advance.revision) return;
  const std::string* bytes = context.store.get(tables::schedule_payload_key(id));
  CHECK(bytes != nullptr);
  const auto payload = wire::decode<wire::SchedulePayload>(*bytes);
  CHECK(payload.has_value());
  for (const wire::ScheduledRun& run : advance.runs) {
    wire::Invoke invoke = scheduled_invoke(context, advance.name, run, *payload);
    invoke.waiter = note_run(id, *row, run);
    context.send_by_outbox(run.id, {.body = std::move(invoke)});
  }
  row->cursor = std::max(row->cursor, advance.cursor);
  row->queued = advance.queued;
  row->skipped += advance.skipped;
  row->missed += advance.missed;
  row->error = advance.error;
  write_schedule(context, id, *row);
}

void end_scheduled_run(Context& context, const wire::Waiter& waiter) {
  auto row = read_schedule(context, waiter.invocation);
  if (!row || row->born != waiter.born) return;
  std::erase_if(row->running,
                [&](const wire::StartedRun& run) { return run.number == waiter.completion_id; });
  write_schedule(context, waiter.invocation, *row);
}

}  // namespace perdure::processor
