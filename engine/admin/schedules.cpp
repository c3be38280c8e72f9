#include "engine/admin/schedules.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>

#include "engine/admin/authorization.h"
#include "engine/admin/requests.h"
#include "engine/admin/schedule_request.h"
#include "engine/admin/text.h"
#include "engine/authz/visible.h"
#include "engine/base/number.h"
#include "engine/base/query_string.h"
#include "engine/io/clock.h"
#include "engine/schedule/callee.h"
#include "engine/schedule/decision.h"
#include "engine/wire/time_text.h"
#include "engine/wire/values.h"

namespace perdure::admin {
namespace {

constexpr std::size_t schedules_per_partition_max = 1000;
constexpr std::size_t tracked_runs_max = 100;
constexpr std::uint64_t next_runs_default = 5;
constexpr std::uint64_t next_runs_max = 100;

nlohmann::ordered_json schedule_time(WallTime time) {
  return wire::instant_text(std::clamp(time, WallTime(), wire::instant_text_max), 3, "Z");
}

nlohmann::ordered_json run_json(const wire::StartedRun& run) {
  return {{"invocation_id", run.id.text()}, {"time", schedule_time(run.tick)}};
}

// The ticks that have not been dealt with. They are in the past while the schedule is behind.
nlohmann::ordered_json next_runs_json(const wire::ScheduleRow& row, std::uint64_t count) {
  auto times = nlohmann::ordered_json::array();
  const auto timetable = schedule::Timetable::of(row.definition.timing, row.anchor);
  if (!timetable || row.is_paused) return times;
  for (auto tick = timetable->first_after(row.cursor); tick && times.size() < count;
       tick = timetable->first_after(*tick)) {
    times.push_back(schedule_time(*tick));
  }
  return times;
}

nlohmann::ordered_json schedule_json(const wire::ScheduleRow& row, std::uint64_t next_runs) {
  const wire::ScheduleDefinition& definition = row.definition;
  nlohmann::ordered_json json{{"name", definition.name}, {"target", definition.target}};
  if (!definition.scope.empty()) json["scope"] = definition.scope;
  if (!definition.limit_key.empty()) json["limit_key"] = definition.limit_key;
  if (definition.timing.cron.empty()) {
    json["every"] = wire::duration_text(definition.timing.every);
  } else {
    json["cron"] = definition.timing.cron;
  }
  json["timezone"] = definition.timing.timezone;
  json["overlap"] = schedule::name_of(definition.overlap);
  json["catch_up"] = schedule::name_of(definition.catch_up);
  json["paused"] = row.is_paused;
  json["created_at"] = schedule_time(row.created_at);
  json["modified_at"] = schedule_time(row.modified_at);
  json["next_runs"] = next_runs_json(row, next_runs);
  if (row.last) json["last_run"] = run_json(*row.last);
  json["running"] = nlohmann::ordered_json::array();
  for (const wire::StartedRun& run : row.running) json["running"].push_back(run_json(run));
  json["queued"] = row.queued.size();
  json["started"] = row.started;
  json["skipped"] = row.skipped;
  json["missed"] = row.missed;
  if (!row.error.empty()) json["error"] = row.error;
  return json;
}

std::string_view service_of(const wire::ScheduleRow& row) {
  return authz::service_of_target(row.definition.target);
}

Reply schedule_reply(const Call& call, int status, const Schedules::Stored& stored,
                     std::uint64_t next_runs) {
  nlohmann::ordered_json json = schedule_json(stored.row, next_runs);
  const wire::SchedulePayload& payload = stored.payload;
  std::vector<wire::KeyValue> headers = payload.headers;
  if (!call.caller().may(authz::Right::admin, service_of(stored.row))) authz::mask_headers(headers);
  for (const auto& [name, value] : headers) json["headers"][name] = value;
  if (!call.caller().may(authz::Right::read, service_of(stored.row))) {
    if (!payload.input.empty()) json["input"] = masked_value;
    return json_reply(status, json);
  }
  const bool is_json = has_json_input(payload);
  if (!is_json && !payload.input.empty()) json["input"] = payload.input;
  Reply reply = json_reply(status, json);
  if (is_json && !payload.input.empty()) {
    reply.body.insert(reply.body.size() - 1, ",\"input\":" + payload.input);  // as it was written
  }
  return reply;
}

Refused schedules_unavailable(const Error& error) {
  return {.status = 503, .message = "the partition is not available: " + error.detail};
}

OrRefused<Schedules*> schedules_of(const Call& call) {
  if (call.needs.schedules != nullptr) return call.needs.schedules;
  return std::unexpected(Refused{.status = 501, .message = "This server does not have schedules."});
}

OrRefused<std::optional<Schedules::Stored>> find_schedule(const Call& call) {
  TRY(schedules, schedules_of(call));
  auto found = schedules->get(call.parameter(), call.deadline());
  if (!found) return std::unexpected(schedules_unavailable(found.error()));
  return std::move(*found);
}

OrRefused<Schedules::Stored> named_schedule(const Call& call, authz::Right right) {
  TRY(found, find_schedule(call));
  if (found && call.caller().may(authz::Right::observe, service_of(found->row))) {
    TRY_VOID(require(call.caller(), right, service_of(found->row)));
    return std::move(*found);
  }
  return std::unexpected(
      Refused{.status = 404,
              .message = "The requested schedule '" + call.parameter() + "' does not exist"});
}

OrRefused<std::uint64_t> next_runs_wanted(const Call& call) {
  const auto text = query_parameter(call.query, "next");
  const auto count = text ? number_in(*text) : next_runs_default;
  if (count && *count <= next_runs_max) return *count;
  return std::unexpected(
      Refused{.status = 400,
              .message = "next: expected a number from 0 to " + std::to_string(next_runs_max)});
}

OrRefused<bool> is_dry_run(const Call& call) {
  const std::string text = query_parameter(call.query, "dry_run").value_or("false");
  if (text.empty()) return true;
  if (const Result<bool> flag = wire::boolean_value(text)) return *flag;
  return std::unexpected(Refused{.status = 400, .message = "dry_run: expected true or false"});
}

OrRefused<void> submit_to_schedule(const Call& call, wire::Command command) {
  const auto done =
      submit(call, wire::schedule_id(call.parameter()).partition_key, std::move(command));
  if (!done) return std::unexpected(schedules_unavailable(done.error()));
  return {};
}

OrRefused<void> check_may_create(const Call& call) {
  TRY(schedules, schedules_of(call));
  if (!schedules->is_enabled()) {
    return std::unexpected(Refused{
        .status = 409,
        .message = "Schedules need feature level 6. Upgrade every node of the cluster first."});
  }
  const auto count = schedules->prepare_to_create(call.parameter(), call.deadline());
  if (!count) return std::unexpected(schedules_unavailable(count.error()));
  if (*count < schedules_per_partition_max) return {};
  return std::unexpected(
      Refused{.status = 409,
              .message = "The partition of this name already has " + std::to_string(*count) +
                         " schedules, which is the limit. Delete some, or choose another name."});
}

// What the schedule would be if `put` were applied now.
Schedules::Stored after_put(const std::optional<Schedules::Stored>& before,
                            const wire::PutSchedule& put, WallTime now) {
  wire::ScheduleRow row = before ? before->row : wire::ScheduleRow{.created_at = now};
  schedule::define(row, put.definition, now);
  if (put.is_paused) schedule::set_paused(row, *put.is_paused, now);
  return {.row = std::move(row), .payload = put.payload};
}

// A client may send back what it has read. A stored value never moves to another service that way.
OrRefused<void> restore_masked_values(const Call& call,
                                      const std::optional<Schedules::Stored>& before,
                                      wire::PutSchedule& put) {
  const std::string_view service = authz::service_of_target(put.definition.target);
  const wire::SchedulePayload stored =
      before && service_of(before->row) == service ? before->payload : wire::SchedulePayload();
  const auto nothing_stored = [](const std::string& field) {
    return std::unexpected(Refused{
        .status = 400,
        .message = "Invalid schedule: " + field + ": *** is a masked value; send the real one"});
  };
  for (auto& [name, value] : put.payload.headers) {
    if (value != masked_value) continue;
    const auto kept = std::ranges::find(stored.headers, name, &wire::KeyValue::key);
    if (kept == stored.headers.end()) return nothing_stored("headers: " + name);
    value = kept->value;
  }
  const std::string quote = has_json_input(put.payload) ? "\"" : "";
  if (put.payload.input != quote + std::string(masked_value) + quote ||
      call.caller().may(authz::Right::read, service))
    return {};
  if (stored.input.empty()) return nothing_stored("input");
  put.payload.input = stored.input;
  return {};
}

OrRefused<Reply> store_schedule(const Call& call) {
  TRY(next_runs, next_runs_wanted(call));
  TRY(dry_run, is_dry_run(call));
  Result<wire::PutSchedule> put;
  TRY_VOID(call.needs.registry.read([&](const wire::Schema& schema) {
    put = call.caller().may_all(authz::Right::observe)
              ? schedule_request(call.parameter(), call.body, schema)
              : schedule_request(call.parameter(), call.body,
                                 authz::visible_schema(call.caller(), schema));
  }));
  if (!put) {
    return std::unexpected(Refused{.status = put.error().code == Code::not_found ? 404 : 400,
                                   .message = "Invalid schedule: " + put.error().detail});
  }
  TRY_VOID(require(call.caller(), authz::Right::deploy,
                   authz::service_of_target(put->definition.target)));
  TRY(before, find_schedule(call));
  if (before && !call.caller().may(authz::Right::deploy, service_of(before->row)))
    return std::unexpected(name_is_taken("schedule", call.parameter()));
  TRY_VOID(restore_masked_values(call, before, *put));
  if (!before) {
    TRY_VOID(check_may_create(call));
  }
  const Schedules::Stored expected = after_put(before, *put, call.needs.clock.wall());
  if (dry_run) return schedule_reply(call, 200, expected, next_runs);
  TRY_VOID(submit_to_schedule(call, {.body = *put}));
  // The change is durable, so the request succeeds even if the row cannot be read back.
  return schedule_reply(call, before ? 200 : 201,
                        named_schedule(call, authz::Right::observe).value_or(expected), next_runs);
}

OrRefused<Reply> change_pause(const Call& call, bool is_paused) {
  TRY(expected, named_schedule(call, authz::Right::operate));
  TRY_VOID(submit_to_schedule(
      call, {.body = wire::PauseSchedule{.name = call.parameter(), .is_paused = is_paused}}));
  schedule::set_paused(expected.row, is_paused, call.needs.clock.wall());
  return schedule_reply(call, 200, named_schedule(call, authz::Right::observe).value_or(expected),
                        next_runs_default);
}

OrRefused<Reply> start_by_hand(const Call& call) {
  TRY(stored, named_schedule(call, authz::Right::operate));
  if (stored.row.running.size() >= tracked_runs_max) {
    return std::unexpected(Refused{
        .status = 429,
        .message = std::to_string(stored.row.running.size()) +
                   " invocations of this schedule have not ended. Wait for them, or cancel some."});
  }
  TRY(schema, call.needs.registry.current());
  const auto callee =
      schedule::find_callee(stored.row.definition, schema, call.options.handler_defaults);
  if (!callee) {
    return std::unexpected(Refused{
        .status = 409, .message = "Cannot start the schedule's target: " + callee.error().detail});
  }
  wire::ScheduledRun run =
      schedule::plan_triggered_run(*callee, call.needs.clock.wall(), call.needs.random);
  call.needs.schedules->begin_trace(call.parameter(), run);
  TRY_VOID(submit_to_schedule(
      call, {.body = wire::TriggerSchedule{
                 .name = call.parameter(), .run = run, .payload = std::move(stored.payload)}}));
  return json_reply(202, run_json({.id = run.id, .tick = run.tick}));
}

MaybeReply schedule_outcome(OrRefused<Reply> outcome) {
  return outcome ? std::move(*outcome) : refused(outcome.error());
}

}  // namespace

MaybeReply list_schedules(Call& call) {
  const auto schedules = schedules_of(call);
  if (!schedules) return refused(schedules.error());
  auto all = (*schedules)->list(call.deadline());
  if (!all) return unavailable(all.error());
  std::erase_if(*all, [&call](const wire::ScheduleRow& row) {
    return !call.caller().may(authz::Right::observe, service_of(row));
  });
  std::ranges::sort(*all, {}, [](const wire::ScheduleRow& row) -> const std::string& {
    return row.definition.name;
  });
  auto listed = nlohmann::ordered_json::array();
  for (const wire::ScheduleRow& row : *all) listed.push_back(schedule_json(row, 1));
  return json_reply(200, nlohmann::ordered_json{{"schedules", std::move(listed)}});
}

MaybeReply get_schedule(Call& call) {
  const auto next_runs = next_runs_wanted(call);
  if (!next_runs) return refused(next_runs.error());
  const auto stored = named_schedule(call, authz::Right::observe);
  return stored ? schedule_reply(call, 200, *stored, *next_runs) : refused(stored.error());
}

MaybeReply put_schedule(Call& call) {
  const auto parsed = json_body<nlohmann::json>(call);
  if (const auto* instead = std::get_if<Reply>(&parsed)) return *instead;
  return schedule_outcome(store_schedule(call));
}

MaybeReply delete_schedule(Call& call) {
  const auto stored = named_schedule(call, authz::Right::deploy);
  if (!stored) return refused(stored.error());
  const auto done =
      submit_to_schedule(call, {.body = wire::DeleteSchedule{.name = call.parameter()}});
  return done ? empty(204) : refused(done.error());
}

MaybeReply pause_schedule(Call& call) { return schedule_outcome(change_pause(call, true)); }

MaybeReply resume_schedule(Call& call) { return schedule_outcome(change_pause(call, false)); }

MaybeReply trigger_schedule(Call& call) { return schedule_outcome(start_by_hand(call)); }

}  // namespace perdure::admin
