// The model of an invocation's life cycle, from its request to the expiry of its result.
#include <algorithm>
#include <ranges>

#include "sim/perdure/model/reference/model.h"

namespace perdure::sim::reference {

Invocation* Model::find(const Id& id) {
  const auto found = state_.live.find(id);
  Invocation* invocation = found == state_.live.end() ? nullptr : &found->second;
  effects_.invocations.insert(id);
  open_calls_before_.try_emplace(id, invocation != nullptr ? invocation->open_calls.size() : 0);
  return invocation;
}

bool Model::is_from_earlier_attempt(const Invocation& invocation) const {
  return leader() != nullptr && leader()->applied < std::max(invocation.born, invocation.resumed);
}

// Null unless the record comes from an attempt that still counts.
Invocation* Model::find_attempted(const Id& id) {
  Invocation* invocation = find(id);
  if (invocation == nullptr || invocation->status != Status::active || invocation->lacks_slot() ||
      is_from_earlier_attempt(*invocation)) {
    return nullptr;
  }
  if (waits_for_lock(*invocation)) require(false, id.text(), "runs without the lock of its object");
  return invocation;
}

const Retained* Model::find_result(const Id& id) const {
  const auto found = state_.retained.find(id);
  if (found == state_.retained.end()) return nullptr;
  const Retained& retained = found->second;
  return record_->at < retained.until && !retained.is_result_swept ? &retained : nullptr;
}

bool Model::has_begun(const Invocation& invocation) {
  if (invocation.status != Status::active) return invocation.status != Status::scheduled;
  return !waits_for_lock(invocation) && (!invocation.lacks_slot() || invocation.has_had_slot);
}

// --- starting ---

void Model::on(const wire::Invoke& command) {
  Invocation* live = find(command.id);
  if (is_removed_request(command)) return;
  const Retained* retained = find_result(command.id);
  const bool is_new = live == nullptr && retained == nullptr;
  if (is_new && command.restarted_from && !accept_restart(command)) return;
  effects_.arrivals.push_back({command, is_new});
  if (is_new) return create(command);
  if (!command.waiter) return;
  const Invocation& first = live != nullptr ? *live : retained->invocation;
  if (first.target().handler_type == wire::HandlerType::workflow) {
    return respond(
        *command.waiter,
        wire::Failure{.code = 409, .message = "the workflow method was already invoked"});
  }
  if (live == nullptr) return send_result(command.id, *command.waiter);
  live->waiters.push_back(*command.waiter);
}

void Model::create(const wire::Invoke& request) {
  if (wire::partition_of(request.id.partition_key, partitions_) != partition_) {
    require(false, request.id.text(), "belongs to another partition");
  }
  forget(request.id);
  Invocation& invocation = state_.live[request.id];
  invocation.request = request;
  invocation.created = record_->at;
  if (feature_level_ >= wire::births) invocation.born = lsn_;
  if (feature_level_ < wire::release_7) invocation.request.submitted_at = {};
  if (feature_level_ < wire::release_3) {
    invocation.request.retention.promises.reset();
    invocation.request.restarted_from.reset();
  }
  if (feature_level_ < wire::repairs) {
    invocation.request.retention.failure = {};
    invocation.request.labels.clear();
  }
  invocation.forgets_due = feature_level_ < wire::ordered_starts;
  set_deadline(invocation);
  if (request.waiter) invocation.waiters.push_back(*request.waiter);
  if (request.inherited) {
    invocation.deployment = request.inherited->deployment;
    invocation.protocol_version = request.inherited->protocol_version;
    std::string_view frames = request.inherited->journal;
    while (const auto frame = wire::next_frame(frames)) {
      append(invocation, frame->header.type, frame->payload);
    }
  } else {
    append(invocation, wire::MessageType::input_command,
           wire::encode(wire::InputCommand{.headers = request.headers, .value = {request.input}}));
  }
  if (request.due <= record_->at) return admit(invocation);
  delay_start(invocation);
}

void Model::delay_start(Invocation& invocation) {
  invocation.status = Status::scheduled;
  Timer start{
      .due = *invocation.request.due, .kind = wire::TimerKind::start, .id = invocation.id()};
  if (feature_level_ >= wire::ordered_starts)
    start.arrival = last_arrival_ = std::max(last_arrival_ + 1, tables::arrival_of(lsn_, 0));
  add_timer(start);
}

void Model::admit(Invocation& invocation) {
  invocation.admission = ++last_admission_;
  invocation.status = Status::active;
  if (invocation.target().handler_type == wire::HandlerType::exclusive) {
    Object& locked = object(object_of(invocation.target()));
    if (locked.holder) return locked.queue.push_back(invocation.id());
    locked.holder = invocation.id();
  }
  ask_for_slot(invocation);
  if (!record_->free_slot || invocation.slot != Slot::waiting) return;
  const auto is_ahead = [&](const Invocation& other) {
    return other.slot == Slot::waiting && &other != &invocation;
  };
  if (std::ranges::none_of(std::views::values(state_.live), is_ahead)) give_slot(invocation);
}

void Model::on(const wire::Pin& command) {
  Invocation* invocation = find_attempted(command.id);
  if (invocation == nullptr) return;
  invocation->deployment = command.deployment;
  invocation->protocol_version = command.protocol_version;
}

// --- pausing ---

void Model::on(const wire::Pause& command) {
  Invocation* invocation = find(command.id);
  if (invocation == nullptr || !has_begun(*invocation)) return;
  if (is_from_earlier_attempt(*invocation)) return;
  const bool was_paused = std::exchange(invocation->status, Status::paused) == Status::paused;
  release_slot(*invocation);
  if (was_paused) return;
  invocation->pause_failure = command.last_failure;
  report(*invocation, wire::HookEvent::paused,
         command.last_failure ? &*command.last_failure : nullptr);
}

void Model::on(const wire::Resume& command) {
  Invocation* invocation = find(command.id);
  if (invocation == nullptr || !has_begun(*invocation)) return;
  if (invocation->status == Status::active) return end_backoff(*invocation);
  if (command.deployment) invocation->deployment = command.deployment;
  resume(*invocation);
}

// The next attempt sees all signals so far, so they do not wake the invocation again.
void Model::resume(Invocation& invocation) {
  invocation.status = Status::active;
  invocation.signals.erase(wire::cancel_signal);
  if (feature_level_ >= wire::births) {
    invocation.resumed = lsn_;
    for (auto& [name, signal] : invocation.named_signals) signal.is_new = false;
  }
  ask_for_slot(invocation);
}

// --- ending ---

void Model::on(const wire::End& command) {
  Invocation* invocation = find_attempted(command.id);
  if (invocation == nullptr) return;
  if (invocation->output.index() == 0) require(false, command.id.text(), "ends without an output");
  finish(*invocation, invocation->output, /*may_retain=*/true);
}

void Model::on(const wire::Fail& command) {
  if (Invocation* invocation = find_attempted(command.id)) {
    finish(*invocation, command.failure, /*may_retain=*/true);
  }
}

void Model::on(const wire::Kill& command) {
  Invocation* invocation = find(command.id);
  if (invocation == nullptr) return;
  for (const auto& [completion_id, callee] : invocation->open_calls) {
    send_by_outbox(callee, wire::Kill{callee});
  }
  finish(*invocation, wire::Failure{.code = 409, .message = "killed"}, has_begun(*invocation),
         wire::HookEvent::killed);
}

void Model::on(const wire::Cancel& command) {
  Invocation* invocation = find(command.id);
  if (invocation == nullptr) return;
  if (!has_begun(*invocation)) {
    return finish(*invocation, wire::Failure{.code = 409, .message = "canceled"},
                  /*may_retain=*/false);
  }
  notify(*invocation, wire::MessageType::signal_notification,
         wire::Notification::of_signal(wire::cancel_signal, wire::Void{}));
  if (invocation->status != Status::active) resume(*invocation);
  if (feature_level_ >= wire::prompt_cancel) end_backoff(*invocation);
}

// Invalidates `invocation`.
void Model::finish(Invocation& invocation, wire::Outcome outcome, bool may_retain,
                   wire::HookEvent if_failed) {
  const Id id = invocation.id();
  invocation.output = std::move(outcome);
  wire::Retention retention = invocation.request.retention;
  const bool was_retried = invocation.repair.has_value();
  may_retain |= was_retried || retention.failure.count() > 0;
  if (const auto* failure = std::get_if<wire::Failure>(&invocation.output)) {
    report(invocation, if_failed, failure);
    retention.journal = std::max(retention.journal, retention.failure);
    if (feature_level_ >= wire::repairs) {
      invocation.repair = invocation.repair.value_or(wire::Repair());
      for (const wire::Waiter& waiter : invocation.waiters)
        invocation.repair->is_consumed |= !wire::is_schedule(waiter);
    }
  }
  invocation.overdue_for.clear();
  remove_timers(id, wire::overdue_timer);
  remove_timers(id, wire::TimerKind::sleep);
  remove_timers(id, wire::TimerKind::start);
  for (const wire::Waiter& waiter : invocation.waiters) {
    respond(waiter, result_as(invocation.output));
  }
  release_lock(invocation);
  release_slot(invocation);

  const auto after = [this](std::chrono::milliseconds span) {
    return record_->at + std::min<std::chrono::milliseconds>(span, std::chrono::days(365'000));
  };
  const WallTime until = after(std::max(retention.completion, retention.journal));
  if (may_retain && until > record_->at) {
    Retained& retained = state_.retained[id] = {.invocation = invocation, .until = until};
    if (retention.journal.count() > 0) retained.journal_until = after(retention.journal);
  } else {
    clear_workflow(invocation.target());
    remember_request(invocation.request);
  }
  effects_.completed.push_back(std::move(state_.live.extract(id).mapped()));
}

// --- results ---

void Model::on(const wire::Attach& command) {
  if (Invocation* invocation = find(command.id)) {
    if (command.only_if_ready) return respond(command.waiter, wire::Void{});
    return invocation->waiters.push_back(command.waiter);
  }
  const Retained* retained = find_result(command.id);
  if (retained != nullptr) return send_result(command.id, command.waiter);
  respond(command.waiter, wire::Failure{.code = 404, .message = "not found"});
}

void Model::send_result(const Id& id, const wire::Waiter& waiter) {
  Invocation& ended = state_.retained.at(id).invocation;
  if (std::holds_alternative<wire::Failure>(ended.output) && feature_level_ >= wire::repairs) {
    ended.repair = ended.repair.value_or(wire::Repair());
    ended.repair->is_consumed = true;
  }
  respond(waiter, result_as(ended.output));
}

void Model::forget(const Id& id) {
  const auto retained = state_.retained.extract(id);
  if (retained.empty()) return;
  const wire::Invoke& request = retained.mapped().invocation.request;
  clear_workflow(request.target);
  if (record_->at < retained.mapped().until) remember_request(request);
}

// An operator purges at any time, and the leader only what has expired.
void Model::on(const wire::Purge& command) {
  for (const Id& id : command.ids) {
    effects_.invocations.insert(id);
    const auto found = state_.retained.find(id);
    if (found == state_.retained.end()) continue;
    Retained& retained = found->second;
    const auto until = command.journal_only ? retained.journal_until : retained.until;
    if (leader() != nullptr && until > record_->at) continue;
    command.journal_only ? retained.journal_until.reset() : forget(id);
  }
  const WallTime swept_before = WallTime() + std::chrono::hours(command.hours_through + 1LL);
  if (command.hours_through == 0 || record_->at < swept_before) return;
  for (auto& [id, retained] : state_.retained) {
    effects_.invocations.insert(id);
    retained.is_result_swept |= retained.until < swept_before;
    retained.is_journal_swept |= retained.journal_until < swept_before;
  }
}

}  // namespace perdure::sim::reference
