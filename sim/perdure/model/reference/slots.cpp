// The model of the slots and permits of flow control. Whether a leader's decisions keep the limits
// depends on the schema, which is not in the log: sim/perdure/workloads/flow/flow_checker.h checks
// that.
#include "sim/perdure/model/reference/model.h"

namespace perdure::sim::reference {
namespace {

constexpr Id in_permit_partition = {};

}  // namespace

void Model::ask_for_slot(Invocation& invocation) {
  const bool is_exempt = invocation.slot == Slot::unlimited && invocation.target().scope.empty();
  if (!is_exempt && invocation.slot != Slot::running) join_lane(invocation);
}

void Model::join_lane(Invocation& invocation) {
  if (joins_held_queue(invocation)) return;
  invocation.in_lane_since = record_->at;
  invocation.has_had_slot |= invocation.has_stored_step();
  invocation.slot = Slot::waiting;
  if (std::exchange(invocation.ticket, ++last_ticket_) != 0) return;
  for (const Id& holder : invocation.request.slot_holders) {
    if (holder == invocation.request.invoked_by) continue;
    send_by_outbox(holder, wire::CalleeQueued{.id = holder, .callee = invocation.target()});
  }
}

void Model::set_aside(Invocation& invocation, bool releases_lock) {
  if (invocation.slot != Slot::waiting && invocation.slot != Slot::requesting) return;
  if (releases_lock) {
    const wire::Target& target = invocation.target();
    require(!invocation.has_had_slot && !waits_for_lock(invocation), target.service,
            "releases a lock that it has used, or does not have");
    object(object_of(target)).held_queues.try_emplace(target.limit_key, 1, invocation.id());
    pass_lock_on(object_of(target));
  }
  release_slot(invocation);
  join_lane(invocation);
}

void Model::give_slot(Invocation& invocation) {
  check_turn(invocation);
  invocation.slot = Slot::running;
  invocation.has_had_slot = true;
  invocation.resumed = lsn_;
}

void Model::release_slot(Invocation& invocation) {
  if (invocation.slot == Slot::unlimited) return;
  invocation.slot = Slot::idle;
  remove_timers(invocation.id(), wire::TimerKind::retry);
  if (std::exchange(invocation.has_permit, false)) {
    send_by_outbox(in_permit_partition, wire::ReleasePermit{invocation.id(), invocation.ticket});
  }
}

void Model::end_backoff(Invocation& invocation) {
  if (invocation.slot != Slot::backing_off) return;
  release_slot(invocation);
  join_lane(invocation);
}

void Model::on(const wire::Enqueue& command) {
  // The leader may have proposed it twice, and the first has moved the invocation to a held queue.
  if (const Invocation* known = find(command.id);
      known != nullptr && !known->target().scope.empty() && waits_for_lock(*known))
    return;
  Invocation* invocation = find_attempted(command.id);
  if (invocation == nullptr) return;
  release_slot(*invocation);
  if (!command.retry_at) {
    invocation->has_had_slot = false;  // A slot in which it stored nothing was no start.
    return join_lane(*invocation);
  }
  invocation->has_had_slot |= invocation->has_stored_step();
  invocation->slot = Slot::backing_off;
  add_timer({.due = *command.retry_at, .kind = wire::TimerKind::retry, .id = command.id});
  if (feature_level_ >= wire::prompt_cancel && invocation->signals.erase(wire::cancel_signal) > 0)
    end_backoff(*invocation);
}

void Model::on(const wire::Dispatch& command) {
  Invocation* invocation = find(command.id);
  if (invocation == nullptr || invocation->ticket != command.ticket) return;
  if (command.action == wire::DispatchAction::set_aside)
    return set_aside(*invocation, command.releases_lock);
  if (invocation->slot != Slot::waiting) return;
  if (waits_for_lock(*invocation)) {
    Object& locked = object(object_of(invocation->target()));
    if (locked.holder) {
      invocation->slot = Slot::unlimited;
      invocation->ticket = 0;
      return locked.queue.push_back(command.id);
    }
    locked.holder = command.id;
  }
  if (command.action == wire::DispatchAction::run) return give_slot(*invocation);
  invocation->slot = Slot::requesting;
  invocation->has_permit = true;
  const bool is_by_arrival =
      feature_level_ >= wire::release_8 && invocation->target().scope.empty();
  send_by_outbox(
      in_permit_partition,
      wire::RequestPermit{.id = command.id,
                          .ticket = command.ticket,
                          .group = {.service = invocation->target().service,
                                    .handler = invocation->target().handler,
                                    .deployment = command.deployment,
                                    .is_start = !invocation->has_had_slot},
                          .schema_version = command.schema_version,
                          .waiting_since = is_by_arrival ? invocation->in_lane_since : WallTime()});
}

void Model::on(const wire::RequestPermit& command) {
  state_.permits[{command.id, command.ticket}] = {.request = command, .received = lsn_};
}

void Model::on(const wire::GrantPermit& command) {
  const auto permit = state_.permits.find({command.id, command.ticket});
  if (permit == state_.permits.end()) return;
  const Permit& granted = permit->second;
  for (const auto& [name, other] : state_.permits) {
    if (granted.is_granted || other.is_granted || other.received > granted.received ||
        other.request.group != granted.request.group)
      continue;
    const WallTime since = other.request.waiting_since;
    require(since == WallTime() || since >= granted.request.waiting_since,
            granted.request.group.service,
            "gets a permit before an invocation that has waited longer");
  }
  permit->second.is_granted = true;
  send_by_outbox(command.id, wire::PermitGranted{command.id, command.ticket});
}

void Model::on(const wire::PermitGranted& command) {
  Invocation* invocation = find(command.id);
  if (invocation == nullptr || invocation->ticket != command.ticket || !invocation->has_permit) {
    return send_by_outbox(in_permit_partition, wire::ReleasePermit{command.id, command.ticket});
  }
  if (invocation->slot == Slot::requesting) give_slot(*invocation);
}

void Model::on(const wire::ReleasePermit& command) {
  state_.permits.erase({command.id, command.ticket});
}

void Model::on(const wire::MarkRate& command) {
  state_.rates.erase(command.counter);
  if (command.full_at_us != 0) state_.rates[command.counter] = command.full_at_us;
}

}  // namespace perdure::sim::reference
