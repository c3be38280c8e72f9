// The model of what starts invocations without a client: Kafka subscriptions and schedules.
#include <algorithm>

#include "engine/wire/time_text.h"
#include "sim/perdure/model/reference/model.h"

namespace perdure::sim::reference {

// --- Kafka ---

// `index` counts the commands of the record, none of which is applied yet.
bool Model::is_repeated_kafka_record(std::size_t index) const {
  const auto* batch = std::get_if<wire::MarkTopic>(&record_->commands.front().body);
  if (batch == nullptr) return false;
  if (state_.deleted_subscriptions.contains(batch->subscription)) return true;
  const auto mark = state_.topic_marks.find({batch->subscription, batch->partition});
  return index > 0 && mark != state_.topic_marks.end() &&
         batch->offsets.at(index - 1) < mark->second.next;
}

void Model::on(const wire::MarkTopic& command) {
  const std::vector<std::uint64_t>& offsets = command.offsets;
  require(std::ranges::adjacent_find(offsets, std::greater_equal()) == offsets.end(),
          command.subscription, "delivers records out of order");
  require(offsets.empty() || offsets.back() < command.mark.next, command.subscription,
          "delivers a record that its mark does not cover");
  wire::TopicMark& mark =
      state_.topic_marks.try_emplace({command.subscription, command.partition}, command.mark)
          .first->second;
  if (command.mark.next != command.mark.origin && command.mark.next > mark.next) {
    mark = command.mark;
  }
  if (feature_level_ < wire::release_8) mark = {mark.origin, mark.next, mark.anchor};
}

void Model::on(const wire::ForgetSubscription& command) {
  state_.deleted_subscriptions.insert(command.subscription);
  std::erase_if(state_.topic_marks,
                [&command](const auto& mark) { return mark.first.first == command.subscription; });
}

// --- schedules ---

// Returns null if there is no such schedule. Otherwise, earlier decisions of the leader are void.
Schedule* Model::change_schedule(const Id& id) {
  const auto found = state_.schedules.find(id);
  if (found == state_.schedules.end()) return nullptr;
  found->second.progress.revision = lsn_;
  return &found->second;
}

void Model::on(const wire::PutSchedule& command) {
  const WallTime now = record_->at;
  const Id id = wire::schedule_id(command.definition.name);
  state_.schedules.try_emplace(id, Schedule{.progress = {.born = lsn_, .created_at = now}});
  Schedule& schedule = *change_schedule(id);
  wire::ScheduleRow& progress = schedule.progress;
  if (std::exchange(progress.definition, command.definition).timing != command.definition.timing) {
    progress.anchor = std::chrono::floor<std::chrono::seconds>(now);
    progress.cursor = std::max(progress.cursor, now);
  }
  schedule.payload = command.payload;
  progress.payload_bytes = wire::encode(command.payload).size();
  progress.modified_at = now;
  progress.error.clear();
  if (command.is_paused) on(wire::PauseSchedule{command.definition.name, *command.is_paused});
}

void Model::on(const wire::DeleteSchedule& command) {
  state_.schedules.erase(wire::schedule_id(command.name));
}

void Model::on(const wire::PauseSchedule& command) {
  Schedule* schedule = change_schedule(wire::schedule_id(command.name));
  if (schedule == nullptr || schedule->progress.is_paused == command.is_paused) return;
  wire::ScheduleRow& progress = schedule->progress;
  progress.is_paused = command.is_paused;
  progress.modified_at = record_->at;
  if (!command.is_paused) progress.cursor = std::max(progress.cursor, record_->at);
}

void Model::on(const wire::TriggerSchedule& command) {
  start_run(command.name, command.run, command.payload, /*is_manual=*/true);
}

void Model::on(const wire::AdvanceSchedule& command) {
  const auto found = state_.schedules.find(wire::schedule_id(command.name));
  if (found == state_.schedules.end() || found->second.progress.revision != command.revision)
    return;
  Schedule& schedule = *change_schedule(found->first);
  wire::ScheduleRow& progress = schedule.progress;
  check_ticks(schedule, command);
  for (const wire::ScheduledRun& run : command.runs) {
    require(std::exchange(schedule.last_started, run.tick) < run.tick, command.name,
            "starts a tick twice or out of order");
    require(progress.definition.overlap == wire::Overlap::allow || progress.running.empty(),
            command.name, "starts a tick that overlaps with an earlier one");
    start_run(command.name, run, schedule.payload, /*is_manual=*/false);
  }
  progress.cursor = command.cursor;
  progress.queued = command.queued;
  progress.skipped += command.skipped;
  progress.missed += command.missed;
  progress.error = command.error;
}

void Model::check_ticks(const Schedule& schedule, const wire::AdvanceSchedule& command) {
  const wire::ScheduleRow& before = schedule.progress;
  const wire::ScheduleDefinition& definition = before.definition;
  require(!before.is_paused, command.name, "advances while it is paused");
  require(command.cursor <= std::max(before.cursor, record_->at), command.name,
          "decides a tick before it is due");
  require(command.skipped == 0 || definition.overlap == wire::Overlap::skip, command.name,
          "skips a tick against its policy");
  require(command.missed == 0 || definition.catch_up != wire::CatchUp::all, command.name,
          "misses a tick against its policy");
  const std::string& cron = definition.timing.cron;
  Duration every = cron.empty() ? Duration(definition.timing.every) : Duration();
  for (int seconds = 1; seconds <= 6; ++seconds) {  // These divide a minute.
    if (cron == "*/" + std::to_string(seconds) + " * * * * *")
      every = std::chrono::seconds(seconds);
  }
  if (every == Duration()) return;  // The model has no calendar.
  const WallTime anchor = cron.empty() ? before.anchor : WallTime();
  const auto ticks_through = [&](WallTime time) {
    return static_cast<std::uint64_t>((time - anchor) / every);
  };
  const std::uint64_t passed = ticks_through(command.cursor) - ticks_through(before.cursor);
  require(before.queued.size() + passed ==
              command.runs.size() + command.queued.size() + command.skipped + command.missed,
          command.name, "does not account for each tick once");
}

void Model::start_run(const std::string& name, const wire::ScheduledRun& run,
                      const wire::SchedulePayload& payload, bool is_manual) {
  wire::Invoke request{.id = run.id,
                       .target = run.target,
                       .headers = payload.headers,
                       .input = payload.input,
                       .retention = run.retention,
                       .random_seed = run.random_seed,
                       .trigger = wire::Trigger{wire::TriggerKind::schedule, name}};
  if (feature_level_ >= wire::release_8) request.traceparent = run.traceparent;
  if (feature_level_ < wire::repairs) request.retention.failure = {};
  request.headers.push_back({"x-perdure-schedule", name});
  request.headers.push_back({"x-perdure-schedule-time", wire::instant_text(run.tick, 3, "Z")});
  if (is_manual) request.headers.push_back({"x-perdure-schedule-manual", "true"});
  if (Schedule* schedule = change_schedule(wire::schedule_id(name))) {
    wire::ScheduleRow& progress = schedule->progress;
    const auto number = static_cast<std::uint32_t>(++progress.started);
    progress.last = {run.id, run.tick, number};
    if (progress.definition.overlap != wire::Overlap::allow) {
      progress.running.push_back(*progress.last);
      request.waiter = {wire::schedule_id(name), wire::schedule_notification, number,
                        progress.born};
    }
  }
  send_by_outbox(run.id, std::move(request));
}

void Model::end_run(const wire::Waiter& waiter) {
  const auto found = state_.schedules.find(waiter.invocation);
  if (found == state_.schedules.end() || found->second.progress.born != waiter.born) return;
  std::erase_if(change_schedule(found->first)->progress.running,
                [&waiter](const auto& run) { return run.number == waiter.completion_id; });
}

}  // namespace perdure::sim::reference
