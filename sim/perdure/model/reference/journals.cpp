// The model of journals: a handler's commands, their completions, and when a suspension ends.
#include <algorithm>

#include "engine/wire/scope.h"
#include "sim/perdure/model/reference/model.h"

namespace perdure::sim::reference {
namespace {

using wire::MessageType;

WallTime time_of(std::uint64_t ms) {
  return WallTime(std::chrono::milliseconds(std::min(ms, std::uint64_t{1} << 52)));
}

// Evaluates a future. A result is absent while it is open, and true if it is a failure.
class Evaluation {
 public:
  explicit Evaluation(const Invocation& invocation) : invocation_(invocation) {}

  // A named signal that the handler has seen wakes it only together with something else.
  bool wakes(const wire::Future& future) {
    return evaluate(future).has_value() && (has_news_ || !has_old_signal_);
  }

 private:
  std::optional<bool> leaf(const std::map<std::uint32_t, bool>& results, std::uint32_t number) {
    const auto found = results.find(number);
    if (found == results.end()) return std::nullopt;
    has_news_ = true;
    return found->second;
  }

  std::optional<bool> leaf(const std::string& name) {
    const auto found = invocation_.named_signals.find(name);
    if (found == invocation_.named_signals.end()) return std::nullopt;
    (found->second.is_new ? has_news_ : has_old_signal_) = true;
    return found->second.has_failed;
  }

  std::optional<bool> evaluate(const wire::Future& future) {
    std::set<std::optional<bool>> children;
    for (const auto id : future.completions) children.insert(leaf(invocation_.completions, id));
    for (const auto id : future.signals) children.insert(leaf(invocation_.signals, id));
    for (const std::string& name : future.named_signals) children.insert(leaf(name));
    for (const wire::Future& nested : future.nested) children.insert(evaluate(nested));
    if (children.empty()) return false;
    const bool all_done = !children.contains(std::nullopt);
    const bool any_succeeded = children.contains(false), any_failed = children.contains(true);
    const auto when = [](bool is_done, bool has_failed) {
      return is_done ? std::optional(has_failed) : std::nullopt;
    };
    switch (future.combinator) {
      case wire::Combinator::all_completed: return when(all_done, false);
      case wire::Combinator::first_succeeded_or_all_failed:
        return when(any_succeeded || all_done, !any_succeeded);
      case wire::Combinator::all_succeeded_or_first_failed:
        return when(any_failed || all_done, any_failed);
      default: return when(any_succeeded || any_failed, !any_succeeded);
    }
  }

  const Invocation& invocation_;
  bool has_news_ = false, has_old_signal_ = false;
};

std::optional<Id> attached_by(const wire::AttachCommand& command) {
  if (const auto* text = std::get_if<std::string>(&command.target)) {
    const Result<Id> id = Id::from_text(*text);
    return id ? std::optional(*id) : std::nullopt;
  }
  if (const auto* workflow = std::get_if<wire::WorkflowTarget>(&command.target)) {
    return wire::attached_id(*workflow);
  }
  const auto* request = std::get_if<wire::IdempotentRequestTarget>(&command.target);
  return request != nullptr ? std::optional(wire::attached_id(*request)) : std::nullopt;
}

}  // namespace

// Returns false, and appends nothing, for a second completion of one command.
bool Model::append(Invocation& invocation, MessageType type, std::string_view payload) const {
  if (wire::is_command(type)) {
    ++invocation.commands;
    if (type == MessageType::output_command) {
      invocation.output = decoded<wire::OutputCommand>(payload).result;
    }
  } else {
    const auto notification = decoded<wire::Notification>(payload);
    const bool has_failed = std::holds_alternative<wire::Failure>(notification.result);
    if (const auto* completion = std::get_if<1>(&notification.id)) {
      if (!invocation.completions.emplace(*completion, has_failed).second) return false;
    } else if (const auto* number = std::get_if<2>(&notification.id)) {
      invocation.signals.emplace(*number, has_failed);
    } else {
      const std::string& name = std::get<3>(notification.id);
      if (feature_level_ >= wire::fresh_signals) invocation.named_signals.erase(name);
      invocation.named_signals.emplace(name, NamedSignal{.has_failed = has_failed});
    }
  }
  invocation.journal.push_back({type, std::string(payload)});
  return true;
}

// --- notifications ---

void Model::notify(Invocation& invocation, MessageType type, const wire::Notification& message) {
  if (append(invocation, type, wire::encode(message)) && invocation.status == Status::suspended &&
      Evaluation(invocation).wakes(invocation.awaiting)) {
    resume(invocation);
  }
}

void Model::complete(Invocation& invocation, MessageType type, std::uint32_t completion_id,
                     wire::NotificationResult result) {
  notify(invocation, type, wire::Notification::of_completion(completion_id, std::move(result)));
}

void Model::on(const wire::Suspend& command) {
  Invocation* invocation = find_attempted(command.id);
  if (invocation == nullptr) return;
  if (Evaluation(*invocation).wakes(command.awaiting)) return resume(*invocation);
  invocation->status = Status::suspended;
  invocation->awaiting = command.awaiting;
  release_slot(*invocation);
}

void Model::on(const wire::CompleteRun& command) {
  if (Invocation* invocation = find_attempted(command.id)) {
    complete(*invocation, MessageType::run_completion, command.completion_id,
             result_as(command.result));
  }
}

void Model::on(const wire::Respond& command) {
  const wire::Waiter& to = command.to;
  if (wire::is_schedule(to)) return end_run(to);
  Invocation* invocation = find(to.invocation);
  if (invocation == nullptr || invocation->born != to.born) return;
  std::erase_if(invocation->open_calls,
                [&to](const auto& call) { return call.first == to.completion_id; });
  complete(*invocation, to.notification, to.completion_id, command.result);
}

void Model::on(const wire::Signal& command) {
  const auto* number = std::get_if<std::uint32_t>(&command.signal);
  if (number != nullptr && *number == wire::cancel_signal) return on(wire::Cancel{command.id});
  Invocation* invocation = find(command.id);
  if (invocation == nullptr) return keep_for_retry(command);
  if (const auto* name = std::get_if<std::string>(&command.signal)) {
    notify(*invocation, MessageType::signal_notification,
           wire::Notification::of_named_signal(*name, result_as(command.result)));
  } else if (number != nullptr && !invocation->signals.contains(*number)) {
    notify(*invocation, MessageType::signal_notification,
           wire::Notification::of_signal(*number, result_as(command.result)));
  }
}

// --- commands ---

void Model::on(const wire::Entry& command) {
  Invocation* invocation = find_attempted(command.id);
  if (invocation == nullptr) return;
  append(*invocation, command.type, command.payload);
  using enum MessageType;
  switch (command.type) {
    case call_command:
    case one_way_call_command: return call(*invocation, command);
    case attach_invocation_command:
    case get_invocation_output_command: return attach(*invocation, command);
    case send_signal_command:
    case complete_awakeable_command: return signal(command);
    case sleep_command: return sleep(*invocation, decoded<wire::SleepCommand>(command.payload));
    case get_promise_command:
    case peek_promise_command:
    case complete_promise_command: return use_promise(*invocation, command);
    case run_command:
    case output_command: return;
    default: return use_state(*invocation, command);
  }
}

void Model::sleep(Invocation& invocation, const wire::SleepCommand& command) {
  const WallTime due = time_of(command.wake_up_time);
  if (due > record_->at) {
    return add_timer(
        {.due = due, .id = invocation.id(), .completion_id = command.result_completion_id});
  }
  complete(invocation, MessageType::sleep_completion, command.result_completion_id, wire::Void{});
}

// Also gives the caller the id of its callee.
template <class Call>
wire::Invoke Model::request_of(Invocation& caller, const Call& call, const wire::Callee& callee) {
  const wire::Target& target = callee.target;
  require(target.service == call.service_name && target.handler == call.handler_name &&
              target.key == call.key && target.scope == call.scope.value_or(""),
          target.service, "is called with another target than the handler named");
  complete(caller, MessageType::call_invocation_id_completion, call.invocation_id_notification_idx,
           callee.id.text());
  wire::Invoke request{.id = callee.id,
                       .target = target,
                       .headers = call.headers,
                       .input = call.parameter,
                       .invoked_by = caller.id(),
                       .invoked_by_target = caller.target(),
                       .retention = callee.retention,
                       .idempotency_key = call.idempotency_key,
                       .random_seed = callee.random_seed,
                       .traceparent = caller.request.traceparent,
                       .labels = callee.labels,
                       .is_hook_work = caller.request.is_hook_work};
  constexpr std::size_t labels_max = 16;
  for (const wire::KeyValue& label : caller.request.labels) {
    const bool is_own = std::ranges::count(callee.labels, label.key, &wire::KeyValue::key) > 0;
    if (!is_own && request.labels.size() < labels_max) request.labels.push_back(label);
  }
  if (feature_level_ >= wire::repairs) return request;
  request.labels.clear();
  request.retention.failure = {};
  return request;
}

void Model::call(Invocation& caller, const wire::Entry& entry) {
  constexpr std::size_t slot_holders_max = 8;
  const wire::Callee& callee = entry.callee.value();
  if (entry.type == MessageType::one_way_call_command) {
    const auto command = decoded<wire::OneWayCallCommand>(entry.payload);
    wire::Invoke request = request_of(caller, command, callee);
    if (command.invoke_time > 0) request.due = time_of(command.invoke_time);
    return send(callee.id, std::move(request));
  }
  const auto command = decoded<wire::CallCommand>(entry.payload);
  wire::Invoke request = request_of(caller, command, callee);
  request.waiter = {caller.id(), MessageType::call_completion, command.result_completion_id,
                    caller.born};
  std::vector<Id>& holders = request.slot_holders = caller.request.slot_holders;
  if (caller.slot != Slot::unlimited) holders.push_back(caller.id());
  if (holders.size() > slot_holders_max) holders.erase(holders.begin());
  caller.open_calls.emplace_back(command.result_completion_id, callee.id);
  send(callee.id, std::move(request));
}

void Model::attach(Invocation& invocation, const wire::Entry& entry) {
  const auto command = decoded<wire::AttachCommand>(entry.payload);
  const bool waits = entry.type == MessageType::attach_invocation_command;
  const wire::Waiter waiter = {invocation.id(),
                               waits ? MessageType::attach_invocation_completion
                                     : MessageType::get_invocation_output_completion,
                               command.result_completion_id, invocation.born};
  if (const std::optional<Id> id = attached_by(command)) {
    return send(*id, wire::Attach{.id = *id, .waiter = waiter, .only_if_ready = !waits});
  }
  complete(invocation, waiter.notification, waiter.completion_id,
           wire::Failure{.code = 404, .message = "not found"});
}

void Model::signal(const wire::Entry& entry) {
  if (entry.type == MessageType::complete_awakeable_command) {
    const auto command = decoded<wire::CompleteAwakeableCommand>(entry.payload);
    const auto id = wire::AwakeableId::from_text(command.awakeable_id);
    if (!id) return;
    return send(id->invocation,
                wire::Signal{id->invocation, id->signal,
                             result_as<decltype(wire::Signal::result)>(command.result)});
  }
  const auto command = decoded<wire::SendSignalCommand>(entry.payload);
  const Result<Id> id = Id::from_text(command.target_invocation_id);
  if (!id) return;
  if (command.signal == decltype(command.signal)(wire::cancel_signal)) {
    return send_by_outbox(*id, wire::Cancel{*id});
  }
  send(*id, wire::Signal{*id, command.signal, command.result});
}

}  // namespace perdure::sim::reference
