#include "engine/processor/flow_rows.h"

#include <algorithm>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/processor/commands.h"
#include "engine/processor/gather.h"
#include "engine/processor/held_queues.h"

namespace perdure::processor {
namespace {

using tables::FlowStage;

constexpr std::size_t slot_holders_max = 8;
constexpr std::size_t callees_max = 16;

void put_watched(Context& context, const tables::Key& key, std::string value) {
  context.changes.list.push_back(RowChanged{.key = key.str(), .value = value});
  context.store.put(key, std::move(value));
}

void erase_watched(Context& context, const tables::Key& key) {
  context.changes.list.push_back(RowChanged{.key = key.str(), .value = std::nullopt});
  context.store.erase(key);
}

tables::Key waiting_key_of(const tables::InvocationRow& row) {
  CHECK(row.flow.has_value());
  return tables::waiting_key(tables::lane_prefix(tables::lane_of(row.target, *row.flow)),
                             row.flow->ticket);
}

tables::Timer retry_timer(const Live& live, WallTime due) {
  return {.due = due, .kind = wire::TimerKind::retry, .id = live.id};
}

// Partition 0 has the lowest partition keys.
void send_to_permit_partition(Context& context, wire::Command command) {
  static_assert(tables::permit_partition.raw() == 0);
  context.send_by_outbox(wire::InvocationId(), std::move(command));
}

tables::FlowState& flow_state(Context& context, Live& live) {
  tables::InvocationRow& row = context.change(live);
  if (!row.flow) row.flow = tables::FlowState{.has_started = tables::has_run(row)};
  return *row.flow;
}

bool may_wait_for_callee(const tables::InvocationRow& row) {
  return !row.open_calls.empty() || (row.flow && row.flow->has_unknown_callee);
}

void note_callee(Context& context, Live& live, const wire::Target& callee) {
  context.changes.list.push_back(Called{.caller = live.id});
  const auto is_same = [&callee](const wire::Target& known) {
    return known.service == callee.service && known.handler == callee.handler &&
           known.scope == callee.scope && known.limit_key == callee.limit_key;
  };
  tables::FlowState& flow = flow_state(context, live);
  if (std::ranges::any_of(flow.callees, is_same)) return;
  if (flow.callees.size() >= knob("processor.callees_max", callees_max)) {
    flow.has_unknown_callee = true;
    return;
  }
  flow.callees.push_back(callee);
  flow.callees.back().key.clear();
}

// The direct caller knows its callee already.
void tell_slot_holders(Context& context, const Live& live) {
  for (const wire::InvocationId& holder : live.row.slot_holders) {
    if (holder == live.row.invoked_by) continue;
    context.send_by_outbox(holder,
                           {.body = wire::CalleeQueued{.id = holder, .callee = live.row.target}});
  }
}

void join_lane(Context& context, Live& live, std::string paused_queue = {},
               bool lacks_lock = false) {
  tables::FlowState& flow = flow_state(context, live);
  CHECK(flow.stage == FlowStage::idle);
  flow.stage = FlowStage::waiting;
  if (flow.ticket == 0) tell_slot_holders(context, live);
  flow.ticket = ++context.partition.last_ticket;
  ++context.partition.waiting;
  flow.deployment = live.row.deployment;
  flow.paused_queue = std::move(paused_queue);
  flow.lacks_lock = lacks_lock;
  flow.since = context.at;
  const wire::Target& target = live.row.target;
  put_watched(context, waiting_key_of(live.row),
              wire::encode(tables::WaitingRow{.id = live.id,
                                              .service_type = target.service_type,
                                              .handler_type = target.handler_type,
                                              .key = target.key}));
}

void put_slot(Context& context, Live& live, std::optional<wire::PermitGroup> requesting) {
  tables::FlowState& flow = flow_state(context, live);
  flow.stage = requesting ? FlowStage::requesting : FlowStage::running;
  flow.since = context.at;
  put_watched(context, tables::slot_key(live.id),
              wire::encode(tables::SlotRow{.ticket = flow.ticket,
                                           .scope = live.row.target.scope,
                                           .limit_key = live.row.target.limit_key,
                                           .requesting = std::move(requesting)}));
}

void run_in_slot(Context& context, Live& live) {
  put_slot(context, live, std::nullopt);
  flow_state(context, live).has_started = true;
  live.row.resumed = context.partition.applied;  // What earlier attempts proposed no longer counts.
  if (live.row.times.running == WallTime()) live.row.times.running = context.at;
  context.changes.list.push_back(Run{.id = live.id, .is_dispatched = true});
  if (may_wait_for_callee(live.row)) context.changes.list.push_back(Called{.caller = live.id});
}

void take_free_slot(Context& context, Live& live, const wire::FreeSlot& slot) {
  PROBE("processor.lane_skipped");
  tables::FlowState& flow = flow_state(context, live);
  CHECK(flow.ticket == 0);
  tell_slot_holders(context, live);
  flow.ticket = ++context.partition.last_ticket;
  flow.deployment = slot.deployment;
  run_in_slot(context, live);
}

void set_aside(Context& context, Live& live, const wire::Dispatch& dispatch) {
  const tables::FlowState& flow = flow_state(context, live);
  const bool withdraws = flow.stage == FlowStage::requesting && context.uses(wire::release_8);
  if (flow.stage != FlowStage::waiting && !withdraws) return;
  PROBE("processor.set_aside");
  PROBE_IF(withdraws, "processor.permit_request_withdrawn");
  const bool lacks_lock = flow.lacks_lock || dispatch.releases_lock;
  if (dispatch.releases_lock) release_lock(context, live);
  leave_flow(context, live);
  join_lane(context, live, dispatch.paused_queue, lacks_lock);
}

Live* with_ticket(Context& context, const wire::InvocationId& id, std::uint64_t ticket) {
  Live* live = context.live(id);
  if (live == nullptr || !live->row.flow || live->row.flow->ticket != ticket) return nullptr;
  return live;
}

}  // namespace

void run_or_enqueue(Context& context, Live& live) {
  tables::InvocationRow& row = context.change(live);
  if (!row.flow && row.target.scope.empty()) {
    context.changes.list.push_back(Run{.id = live.id, .is_awaited = !row.waiters.empty()});
    return;
  }
  // A Suspend whose future is complete already resumes the invocation, which keeps its slot.
  if (row.flow && row.flow->stage == FlowStage::running) {
    context.changes.list.push_back(Run{.id = live.id});
    if (may_wait_for_callee(row)) context.changes.list.push_back(Called{.caller = live.id});
    return;
  }
  if (wait_behind_held_head(context, live)) return;
  if (context.free_slot && context.partition.waiting == 0 && row.born == context.partition.applied)
    return take_free_slot(context, live, *context.free_slot);
  join_lane(context, live);
}

void leave_flow(Context& context, Live& live) {
  if (!live.row.flow) return;
  tables::FlowState& flow = flow_state(context, live);
  switch (flow.stage) {
    case FlowStage::idle: break;
    case FlowStage::waiting:
      CHECK(context.partition.waiting > 0);
      --context.partition.waiting;
      erase_watched(context, waiting_key_of(live.row));
      break;
    case FlowStage::requesting:
    case FlowStage::running: erase_watched(context, tables::slot_key(live.id)); break;
    case FlowStage::backing_off: context.remove_timer(retry_timer(live, flow.retry_at)); break;
  }
  if (flow.has_permit) {
    send_to_permit_partition(context,
                             {.body = wire::ReleasePermit{.id = live.id, .ticket = flow.ticket}});
  }
  flow = {.ticket = flow.ticket,
          .has_started = flow.has_started,
          .since = context.at,
          .callees = std::move(flow.callees),
          .has_unknown_callee = flow.has_unknown_callee};
}

void end_backoff(Context& context, Live& live) {
  if (!live.row.flow || live.row.flow->stage != FlowStage::backing_off) return;
  leave_flow(context, live);
  join_lane(context, live);
}

bool waits_for_first_slot(const tables::InvocationRow& row) {
  return std::holds_alternative<tables::Active>(row.status) && tables::waits_in_flow(row) &&
         row.flow && !row.flow->has_started;
}

void note_call(Context& context, Live& live, wire::Invoke& callee) {
  callee.slot_holders = live.row.slot_holders;
  if (!live.row.flow) return;
  if (callee.slot_holders.size() >= slot_holders_max) {
    callee.slot_holders.erase(callee.slot_holders.begin());
  }
  callee.slot_holders.push_back(live.id);
  if (live.row.open_calls.size() == 1) flow_state(context, live).callees.clear();
  note_callee(context, live, callee.target);
}

void note_attach(Context& context, Live& live) {
  if (!live.row.flow) return;
  flow_state(context, live).has_unknown_callee = true;
  context.changes.list.push_back(Called{.caller = live.id});
}

void reads(Gather& gather, const wire::CalleeQueued& queued) {
  gather.have(tables::live_key(queued.id));
}

void on(Context& context, const wire::CalleeQueued& queued) {
  Live* live = context.live(queued.id);
  if (live != nullptr && live->row.flow) note_callee(context, *live, queued.callee);
}

void reads(Gather& gather, const wire::Enqueue& enqueue) { gather.looks_at_lock(enqueue.id); }

void on(Context& context, const wire::Enqueue& enqueue) {
  Live* live = context.attempted(enqueue.id);
  if (live == nullptr || context.queued(*live)) return;
  if (wait_behind_held_head(context, *live))
    return context.changes.list.push_back(Stopped{.id = live->id});
  leave_flow(context, *live);
  if (!enqueue.retry_at) {
    // A pause may have come between its dispatch and its first attempt.
    if (!tables::has_run(live->row)) {
      flow_state(context, *live).has_started = false;
      live->row.times.running = {};
    }
    join_lane(context, *live);
    context.changes.list.push_back(Stopped{.id = live->id});
    return;
  }
  // The invoker is not stopped: it keeps the count of failures, and waits for the next Run.
  tables::FlowState& flow = flow_state(context, *live);
  flow.stage = FlowStage::backing_off;
  flow.retry_at = *enqueue.retry_at;
  context.add_timer(retry_timer(*live, flow.retry_at));
  // The attempt may have failed before it received a cancel, so the next one starts at once.
  if (context.uses(wire::prompt_cancel) &&
      live->row.journal.signals.contains(wire::cancel_signal)) {
    forget_cancel(live->row.journal);
    end_backoff(context, *live);
  }
}

void reads(Gather& gather, const wire::Dispatch& dispatch) { gather.looks_at_lock(dispatch.id); }

void on(Context& context, const wire::Dispatch& dispatch) {
  Live* live = with_ticket(context, dispatch.id, dispatch.ticket);
  if (live == nullptr) return;
  if (dispatch.action == wire::DispatchAction::set_aside)
    return set_aside(context, *live, dispatch);
  if (flow_state(context, *live).stage != FlowStage::waiting) return;
  const bool lacks_lock = flow_state(context, *live).lacks_lock;
  const WallTime waiting_since = flow_state(context, *live).since;
  leave_flow(context, *live);
  if (lacks_lock && !regain_lock(context, *live)) return;
  tables::FlowState& flow = flow_state(context, *live);
  flow.deployment = dispatch.deployment;
  if (dispatch.action == wire::DispatchAction::run) return run_in_slot(context, *live);
  flow.has_permit = true;
  wire::RequestPermit request{.id = live->id,
                              .ticket = flow.ticket,
                              .group = {.service = live->row.target.service,
                                        .handler = live->row.target.handler,
                                        .deployment = dispatch.deployment,
                                        .is_start = !flow.has_started},
                              .schema_version = dispatch.schema_version};
  if (context.uses(wire::release_8) && live->row.target.scope.empty())
    request.waiting_since = waiting_since;
  put_slot(context, *live, request.group);
  send_to_permit_partition(context, {.body = std::move(request)});
}

void reads(Gather&, const wire::RequestPermit&) {}

void on(Context& context, const wire::RequestPermit& request) {
  put_watched(context, tables::permit_key(request.id, request.ticket),
              wire::encode(tables::PermitRow{.request = request}));
}

void reads(Gather& gather, const wire::GrantPermit& grant) {
  gather.have(tables::permit_key(grant.id, grant.ticket));
}

void on(Context& context, const wire::GrantPermit& grant) {
  const tables::Key key = tables::permit_key(grant.id, grant.ticket);
  const std::string* bytes = context.store.get(key);
  if (bytes == nullptr) return;
  Result<tables::PermitRow> row = wire::decode<tables::PermitRow>(*bytes);
  CHECK(row.has_value());
  row->is_granted = true;
  put_watched(context, key, wire::encode(*row));
  context.send_by_outbox(grant.id,
                         {.body = wire::PermitGranted{.id = grant.id, .ticket = grant.ticket}});
}

void reads(Gather& gather, const wire::PermitGranted& granted) {
  gather.have(tables::live_key(granted.id));
}

void on(Context& context, const wire::PermitGranted& granted) {
  Live* live = with_ticket(context, granted.id, granted.ticket);
  if (live == nullptr || !live->row.flow || !live->row.flow->has_permit) {
    // The release is usually on its way already, unless a recovery has lost the invocation.
    return send_to_permit_partition(
        context, {.body = wire::ReleasePermit{.id = granted.id, .ticket = granted.ticket}});
  }
  if (live->row.flow->stage == FlowStage::requesting) run_in_slot(context, *live);
}

void reads(Gather&, const wire::ReleasePermit&) {}

void on(Context& context, const wire::ReleasePermit& release) {
  erase_watched(context, tables::permit_key(release.id, release.ticket));
}

void reads(Gather&, const wire::MarkRate&) {}

void on(Context& context, const wire::MarkRate& mark) {
  if (mark.full_at_us == 0) return context.store.erase(tables::rate_key(mark.counter));
  std::string value;
  put_be(value, mark.full_at_us);
  context.store.put(tables::rate_key(mark.counter), std::move(value));
}

}  // namespace perdure::processor
