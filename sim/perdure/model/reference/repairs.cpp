// The model of hooks, restarts and retries in place.
#include <fnmatch.h>

#include <algorithm>
#include <ranges>

#include "engine/wire/journal_steps.h"
#include "sim/perdure/model/reference/model.h"

namespace perdure::sim::reference {
namespace {

bool applies(const wire::Hook& hook, wire::HookEvent event, const Invocation& invocation) {
  const auto matches = [](const std::string& pattern, const std::string& name) {
    return ::fnmatch(pattern.c_str(), name.c_str(), FNM_NOESCAPE) == 0;
  };
  return hook.reports(event) && !invocation.request.is_hook_work &&
         matches(hook.service, invocation.target().service) &&
         matches(hook.handler, invocation.target().handler);
}

// One that ended before the feature level of repairs may have answered its caller.
wire::Repair repair_of(const Invocation& ended) {
  return ended.repair.value_or(wire::Repair{.is_consumed = ended.request.invoked_by.has_value()});
}

}  // namespace

// --- hooks ---

void Model::on(const wire::SetHooks& command) {
  const auto deadlines_of = [](const std::vector<wire::Hook>& hooks) {
    std::vector<std::string> encoded;
    for (const wire::Hook& hook : hooks) {
      if (hook.reports(wire::HookEvent::overdue))
        encoded.push_back(
            wire::encode(wire::Hook{hook.name, hook.service, hook.handler, 0, hook.after}));
    }
    return encoded;
  };
  const std::vector<std::string> deadlines = deadlines_of(command.hooks);
  if (deadlines != deadlines_of(state_.hooks))
    state_.deadline_search_at = deadlines.empty() ? "" : tables::all_of(tables::Kind::live).from;
  state_.hooks = command.hooks;
}

void Model::on(const wire::WatchDeadlines& command) {
  if (state_.deadline_search_at.empty() || state_.deadline_search_at != command.from) return;
  state_.deadline_search_at = command.to;
  for (const Id& id : command.ids) {
    if (const Invocation* invocation = find(id)) set_deadline(*invocation);
  }
  if (!command.to.empty()) return;
  for (const auto& [id, invocation] : state_.live) {
    const auto deadlines = open_deadlines(invocation);
    if (deadlines.empty() || invocation.forgets_due) continue;
    const WallTime first = std::ranges::min(std::views::values(deadlines));
    require(state_.timers.contains({first, wire::overdue_timer, id}), id.text(),
            "has no timer for its deadline, although the search has ended");
  }
}

std::map<std::string, WallTime> Model::open_deadlines(const Invocation& invocation) const {
  const bool knows_due = !invocation.forgets_due || invocation.status == Status::scheduled;
  const WallTime start = std::max(
      {invocation.created, knows_due ? invocation.request.due.value_or(WallTime()) : WallTime(),
       invocation.repair.value_or(wire::Repair()).retried_at});
  std::map<std::string, WallTime> deadlines;
  for (const wire::Hook& hook : state_.hooks) {
    if (applies(hook, wire::HookEvent::overdue, invocation) &&
        !invocation.overdue_for.contains(hook.name))
      deadlines[hook.name] = start + hook.after;
  }
  return deadlines;
}

void Model::set_deadline(const Invocation& invocation) {
  const auto is_for_overdue = [](const wire::Hook& hook) {
    return hook.reports(wire::HookEvent::overdue);
  };
  if (std::ranges::none_of(state_.hooks, is_for_overdue)) return;
  remove_timers(invocation.id(), wire::overdue_timer);
  if (const auto deadlines = open_deadlines(invocation); !deadlines.empty())
    add_timer(
        {std::ranges::min(std::views::values(deadlines)), wire::overdue_timer, invocation.id()});
}

// The comparison leaves out the step that a report names.
void Model::report(const Invocation& invocation, wire::HookEvent event,
                   const wire::Failure* error) {
  const auto deadlines = open_deadlines(invocation);
  for (const wire::Hook& hook : state_.hooks) {
    if (!applies(hook, event, invocation)) continue;
    if (event == wire::HookEvent::overdue &&
        (!deadlines.contains(hook.name) || deadlines.at(hook.name) > record_->at))
      continue;
    wire::Invoke call = wire::hook_call(hook,
                                        {event, invocation.id(), invocation.target(),
                                         invocation.request.labels, record_->at, error},
                                        last_message_ + 1);
    const Id callee = call.id;
    send_by_outbox(callee, std::move(call));
  }
}

void Model::report_overdue(Invocation& invocation) {
  const bool has_error = invocation.status == Status::paused && invocation.pause_failure;
  report(invocation, wire::HookEvent::overdue, has_error ? &*invocation.pause_failure : nullptr);
  for (const auto& [hook, deadline] : open_deadlines(invocation)) {
    if (deadline <= record_->at) invocation.overdue_for.insert(hook);
  }
  set_deadline(invocation);
}

bool is_same_report(const Invocation& model, const wire::FrameView& entry) {
  const wire::Invoke& call = model.request;
  if (entry.header.type != wire::MessageType::input_command || !call.trigger ||
      call.trigger->kind != wire::hook_trigger)
    return false;
  const std::string stored = wire::decode<wire::InputCommand>(entry.payload).value().value.content;
  return stored.substr(0, stored.rfind(",\"step\":")) ==
         call.input.substr(0, call.input.rfind(",\"step\":"));
}

// --- restarts and retries ---

bool Model::accept_restart(const wire::Invoke& request) {
  const Id& id = request.restarted_from.value();
  if (feature_level_ < wire::repairs || !owns(id.partition_key)) return true;
  if (find(id) != nullptr || find_result(id) == nullptr) return !request.is_only_restart;
  Invocation& original = state_.retained.at(id).invocation;
  original.repair = repair_of(original);
  if (request.is_only_restart && original.repair->restarted_as) return false;
  original.repair->restarted_as = request.id;
  return true;
}

// Generated signals are small, so only the limit on their number applies.
void Model::keep_for_retry(const wire::Signal& signal) {
  const Retained* retained = find_result(signal.id);
  if (feature_level_ < wire::repairs || retained == nullptr ||
      retained->journal_until <= record_->at ||
      !std::holds_alternative<wire::Failure>(retained->invocation.output))
    return;
  Invocation& failed = state_.retained.at(signal.id).invocation;
  failed.repair = repair_of(failed);
  if (failed.repair->signals.size() < 64) failed.repair->signals.push_back(wire::encode(signal));
  effects_.invocations.insert(signal.id);
}

bool Model::has_expected_object(const wire::Retry& command, const wire::Target& target) {
  if (target.service_type == wire::ServiceType::service) return true;
  const Object& now = object(object_of(target));
  const bool is_busy = now.holder || now.held_queues.contains(target.limit_key);
  if (target.handler_type == wire::HandlerType::exclusive && is_busy && command.depends_on_object())
    return false;
  std::uint64_t keys = 0;
  for (const std::string& key : std::views::keys(now.state)) keys += wire::state_hash(key);
  return command.state_keys.value_or(keys) == keys &&
         std::ranges::all_of(command.state, [&now](const wire::StateDigest& expected) {
           const auto value = now.state.find(expected.key);
           return value == now.state.end() ? !expected.hash
                                           : expected.hash == wire::state_hash(value->second);
         });
}

void Model::on(const wire::Retry& command) {
  if (!retry(command) && command.caller) on(wire::Attach{command.id, *command.caller});
}

bool Model::retry(const wire::Retry& command) {
  const Retained* retained = find(command.id) == nullptr ? find_result(command.id) : nullptr;
  if (retained == nullptr || retained->journal_until <= record_->at) return false;
  const Invocation& failed = retained->invocation;
  const wire::Repair repair = repair_of(failed);
  const bool is_for_its_caller =
      command.caller && command.caller->invocation == failed.request.invoked_by;
  if (failed.born != command.born || !std::holds_alternative<wire::Failure>(failed.output) ||
      (repair.is_consumed && !is_for_its_caller && !command.may_be_consumed) ||
      repair.restarted_as || !has_expected_object(command, failed.target()))
    return false;

  Invocation& invocation = state_.live[command.id] = {
      .request = failed.request,
      .born = lsn_,
      .created = failed.created,
      .deployment = command.deployment ? command.deployment : failed.deployment,
      .protocol_version = failed.protocol_version,
      .forgets_due = failed.forgets_due,
      .repair = wire::Repair{
          .retries = repair.retries + 1, .retried_at = record_->at, .retry_token = command.token}};
  invocation.request.slot_holders.clear();
  if (command.caller) invocation.waiters.push_back(*command.caller);
  const std::vector<JournalEntry> before =
      std::move(state_.retained.extract(command.id).mapped().invocation.journal);
  auto original = before.begin();
  for (std::string_view frames = command.journal; const auto frame = wire::next_frame(frames);
       ++original) {
    original = std::find_if(original, before.end(), [&](const JournalEntry& entry) {
      return entry.type == frame->header.type &&
             (entry.payload == frame->payload || is_same_report(invocation, *frame));
    });
    require(original != before.end(), command.id.text(),
            "is retried with an entry that it never had");
    if (original == before.end()) break;
    append(invocation, original->type, original->payload);
  }
  effects_.retried.push_back(invocation);
  set_deadline(invocation);
  const bool is_early = !invocation.forgets_due && invocation.request.due > record_->at;
  is_early && !invocation.deployment ? delay_start(invocation) : admit(invocation);
  for (const wire::Reopened& step : command.reopened) reopen(invocation, step);
  for (const std::string& signal : repair.signals) on(decoded<wire::Signal>(signal));
  return true;
}

void Model::reopen(Invocation& invocation, const wire::Reopened& step) {
  using enum wire::MessageType;
  const wire::Entry& entry = step.entry;
  if (entry.type == sleep_command)
    return sleep(invocation, decoded<wire::SleepCommand>(entry.payload));
  if (entry.type == get_promise_command) return use_promise(invocation, entry);
  if (entry.type != call_command) return attach(invocation, entry);
  if (!step.awaits_callee) return call(invocation, entry);
  const std::uint32_t completion = decoded<wire::CallCommand>(entry.payload).result_completion_id;
  const Id& callee = entry.callee.value().id;
  invocation.open_calls.emplace_back(completion, callee);
  const wire::Waiter waiter = {invocation.id(), call_completion, completion, invocation.born};
  if (step.callee_retry.empty()) return send(callee, wire::Attach{callee, waiter});
  auto nested = decoded<wire::Retry>(step.callee_retry);
  nested.caller = waiter;
  send_by_outbox(callee, std::move(nested));
}

}  // namespace perdure::sim::reference
