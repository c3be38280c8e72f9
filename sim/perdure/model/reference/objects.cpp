// The model of virtual objects and workflows: locks, state, promises, and their expiry.
#include <algorithm>

#include "engine/processor/state_version.h"
#include "engine/tables/keys.h"
#include "engine/wire/scope.h"
#include "sim/perdure/model/reference/model.h"

namespace perdure::sim::reference {
namespace {

// The commands of state expiry name an object by the key of its lock.
ObjectName object_named(std::string_view lock_key) {
  const tables::ObjectName name = tables::object_in(lock_key);
  return {std::string(name.scope), std::string(name.service), std::string(name.key)};
}

}  // namespace

Object& Model::object(const ObjectName& name) {
  effects_.objects.insert(name);
  return state_.objects[name];
}

// --- locks ---

bool Model::waits_for_lock(const Invocation& invocation) {
  return invocation.target().handler_type == wire::HandlerType::exclusive &&
         state_.objects[object_of(invocation.target())].holder != invocation.id();
}

void Model::release_lock(const Invocation& invocation) {
  if (invocation.target().handler_type != wire::HandlerType::exclusive) return;
  Object& locked = object(object_of(invocation.target()));
  std::erase_if(locked.queue, [&invocation](const auto& waiting) {
    return std::holds_alternative<Id>(waiting) && std::get<Id>(waiting) == invocation.id();
  });
  bool was_head = false;
  if (const auto held = locked.held_queues.find(invocation.target().limit_key);
      held != locked.held_queues.end()) {
    was_head = held->second.front() == invocation.id();
    std::erase(held->second, invocation.id());
    if (held->second.empty()) {
      locked.held_queues.erase(held);
    } else if (was_head) {
      locked.queue.emplace_back(held->second.front());
    }
  }
  if (locked.holder == invocation.id() || (was_head && !locked.holder))
    pass_lock_on(object_of(invocation.target()));
}

void Model::pass_lock_on(const ObjectName& name) {
  Object& locked = object(name);
  for (locked.holder.reset(); !locked.holder && !locked.queue.empty(); locked.queue.pop_front()) {
    if (const Id* next = std::get_if<Id>(&locked.queue.front())) {
      locked.holder = *next;
    } else {
      patch(std::get<wire::PatchState>(locked.queue.front()));
    }
  }
  if (!locked.holder) note_use(name);
}

bool Model::joins_held_queue(const Invocation& invocation) {
  if (invocation.target().handler_type != wire::HandlerType::exclusive) return false;
  auto& queues = object(object_of(invocation.target())).held_queues;
  const auto held = queues.find(invocation.target().limit_key);
  if (held == queues.end() || held->second.front() == invocation.id()) return false;
  held->second.push_back(invocation.id());
  pass_lock_on(object_of(invocation.target()));
  return true;
}

// Wherever they have waited, the invocations of one queue run in the order of their admission.
void Model::check_turn(const Invocation& invocation) {
  const wire::Target& target = invocation.target();
  if (target.handler_type != wire::HandlerType::exclusive) return;
  for (const auto& [id, other] : state_.live) {
    if (other.status == Status::scheduled || other.admission >= invocation.admission) continue;
    require(other.target().handler_type != target.handler_type ||
                other.target().limit_key != target.limit_key ||
                object_of(other.target()) != object_of(target),
            target.service, "starts an invocation before an earlier one of its queue");
  }
}

// --- state ---

void Model::on(const wire::PatchState& command) {
  Object& patched = object(object_of(command.target));
  patched.holder ? patched.queue.push_back(command) : patch(command);
}

void Model::patch(const wire::PatchState& command) {
  ObjectState& state = object(object_of(command.target)).state;
  if (!command.expected_version.empty() &&
      command.expected_version != processor::state_version({state.begin(), state.end()})) {
    return;
  }
  state.clear();
  for (const auto& [key, value] : command.state) state[key] = value;
  note_use(object_of(command.target));
}

void Model::use_state(Invocation& invocation, const wire::Entry& entry) {
  using enum wire::MessageType;
  const wire::Target& target = invocation.target();
  const bool is_exclusive = target.handler_type == wire::HandlerType::exclusive;
  ObjectState& state = object(object_of(target)).state;
  switch (entry.type) {
    case get_lazy_state_command: {
      const auto command = decoded<wire::GetLazyStateCommand>(entry.payload);
      wire::NotificationResult value = wire::Void{};
      if (state.contains(command.key)) value = wire::Value{state[command.key]};
      return complete(invocation, get_lazy_state_completion, command.result_completion_id, value);
    }
    case get_lazy_state_keys_command: {
      wire::StateKeys keys;
      for (const auto& [key, value] : state) keys.keys.push_back(key);
      return complete(invocation, get_lazy_state_keys_completion,
                      decoded<wire::CompletableCommand>(entry.payload).result_completion_id, keys);
    }
    case get_eager_state_command: {
      // Only the lock keeps state from changing under a handler. And an SDK takes the writes in an
      // inherited or retried journal for the state, although they are not applied again.
      if (!is_exclusive || invocation.request.inherited || invocation.repair) return;
      const auto command = decoded<wire::GetEagerStateCommand>(entry.payload);
      const auto* read = std::get_if<wire::Value>(&command.result);
      const auto stored = state.find(command.key);
      return require(stored == state.end() ? read == nullptr
                                           : read != nullptr && read->content == stored->second,
                     target.service, "was given another state than its object has");
    }
    case set_state_command: {
      const auto command = decoded<wire::SetStateCommand>(entry.payload);
      state[command.key] = command.value.content;
      break;
    }
    case clear_state_command:
      state.erase(decoded<wire::ClearStateCommand>(entry.payload).key);
      break;
    case clear_all_state_command: state.clear(); break;
    default: return;
  }
  require(is_exclusive || target.handler_type == wire::HandlerType::workflow, target.service,
          "writes state from a handler that may only read");
}

// --- state expiry ---

void Model::note_use(const ObjectName& name) {
  if (!state_.times_to_live.contains(name.service)) return;
  std::optional<WallTime>& last_used = object(name).last_used;
  last_used = std::max(last_used.value_or(record_->at), record_->at);
}

void Model::on(const wire::SetStateTtl& command) {
  const auto old = state_.times_to_live.find(command.service);
  if (old != state_.times_to_live.end() && command.ttl &&
      command.ttl->enabled_in == old->second.setting.enabled_in) {
    old->second.setting = *command.ttl;
    return;
  }
  state_.times_to_live.erase(command.service);
  for (const auto& [name, each] : state_.objects) {
    if (name.service == command.service) object(name).last_used.reset();
  }
  if (command.ttl) state_.times_to_live[command.service] = {*command.ttl, record_->at};
}

void Model::on(const wire::TrackObjects& command) {
  const auto ttl = state_.times_to_live.find(command.service);
  if (ttl == state_.times_to_live.end() || !ttl->second.is_searching) return;
  for (const std::string& key : command.objects) {
    Object& tracked = object(object_named(key));
    if (!tracked.last_used) tracked.last_used = ttl->second.enabled_at;
  }
  ttl->second.is_searching = !command.resume_at.empty();
}

void Model::on(const wire::ExpireState& command) {
  const auto ttl = state_.times_to_live.find(command.service);
  if (ttl == state_.times_to_live.end() || ttl->second.setting != command.ttl) return;
  const WallTime now = std::min(command.as_of, record_->at);
  for (const std::string& key : command.objects) {
    Object& idle = object(object_named(key));
    if (idle.holder) idle.last_used.reset();
    if (!idle.last_used || now < *idle.last_used + command.ttl.duration) continue;
    if (!idle.held_queues.empty()) {
      note_use(object_named(key));
      continue;
    }
    idle.state.clear();
    idle.last_used.reset();
  }
}

// --- promises ---

bool Model::has_run(const ObjectName& workflow) const {
  const Id run = wire::workflow_id(workflow.service, workflow.key, workflow.scope);
  return state_.live.contains(run) || state_.retained.contains(run);
}

void Model::use_promise(Invocation& invocation, const wire::Entry& entry) {
  using enum wire::MessageType;
  const ObjectName workflow = object_of(invocation.target());
  const auto command = decoded<wire::CompletePromiseCommand>(entry.payload);  // has all fields
  const auto answer = [&](wire::MessageType type, wire::NotificationResult result) {
    complete(invocation, type, command.result_completion_id, std::move(result));
  };
  const Id run = wire::workflow_id(workflow.service, workflow.key, workflow.scope);
  if (feature_level_ >= wire::release_8 && state_.retained.contains(run) &&
      state_.retained.at(run).until <= record_->at) {
    effects_.invocations.insert(run);
    forget(run);
  }
  std::map<std::string, Promise>& promises = object(workflow).promises;
  const wire::Outcome known =
      promises.contains(command.key) ? promises[command.key].result : wire::Outcome();
  if (entry.type == peek_promise_command) return answer(peek_promise_completion, result_as(known));
  if (known.index() != 0) {
    if (entry.type == get_promise_command) return answer(get_promise_completion, result_as(known));
    return answer(complete_promise_completion,
                  wire::Failure{.code = 409, .message = "promise was already completed"});
  }
  Promise& promise = promises[command.key];
  if (entry.type == get_promise_command) {
    promise.waiters.push_back(
        {invocation.id(), get_promise_completion, command.result_completion_id, invocation.born});
  } else {
    promise.result = command.completion.index() != 0 ? command.completion : wire::Value{};
    for (const wire::Waiter& waiter : std::exchange(promise.waiters, {})) {
      respond(waiter, result_as(promise.result));
    }
    answer(complete_promise_completion, wire::Void{});
  }
  const auto retention = invocation.request.retention.promises;
  if (!retention || has_run(workflow)) return;
  const auto span = std::min<std::chrono::milliseconds>(*retention, std::chrono::years(1000));
  promise.expires = record_->at + span;
  add_timer(
      {*promise.expires, wire::TimerKind::promise, invocation.id(), command.result_completion_id},
      {.workflow = workflow, .name = command.key, .retention = span});
}

void Model::expire_promise(Timer timer, const ExpiringPromise& expiring) {
  std::map<std::string, Promise>& promises = object(expiring.workflow).promises;
  const auto found = promises.find(expiring.name);
  if (found == promises.end() || found->second.expires != timer.due) return;
  Promise& promise = found->second;
  if (has_run(expiring.workflow)) return promise.expires.reset();
  const auto still_waits = [this](const wire::Waiter& waiter) {
    const Invocation* invocation = find(waiter.invocation);
    return invocation != nullptr && invocation->born == waiter.born;
  };
  if (std::ranges::any_of(promise.waiters, still_waits)) {
    promise.expires = timer.due = record_->at + expiring.retention;
    add_timer(timer, expiring);
  } else {
    promises.erase(found);
  }
}

// The state and the promises of a workflow go with its run.
void Model::clear_workflow(const wire::Target& target) {
  if (target.handler_type != wire::HandlerType::workflow) return;
  Object& workflow = object(object_of(target));
  workflow.state.clear();
  workflow.promises.clear();
}

}  // namespace perdure::sim::reference
