// Invoke: somebody wants a handler to run.  Its id is its name: a second Invoke of the
// same name starts nothing, and its waiter is told what the first one brings, except that
// a workflow runs once and says so.
#include <algorithm>
#include <array>

#include "engine/processor/commands.h"
#include "engine/processor/history.h"
#include "engine/processor/payloads.h"

namespace perdure::processor {
namespace {

bool same(const wire::Waiter& a, const wire::Waiter& b) {
  return a.invocation == b.invocation && a.completion_id == b.completion_id &&
         a.notification == b.notification && a.born == b.born;
}

void join(Context& context, Live& live, const wire::Invoke& invoke) {
  if (!invoke.waiter) return;
  if (is_workflow_run(live.row.target)) return context.respond(*invoke.waiter, already_invoked());
  auto& waiters = live.row.waiters;
  if (std::ranges::any_of(waiters, [&](const auto& w) { return same(w, *invoke.waiter); })) return;
  context.change(live).waiters.push_back(*invoke.waiter);
}

void answer(Context& context, const tables::EndedRow& ended, const wire::Invoke& invoke) {
  if (!invoke.waiter) return;
  if (ended.workflow) return context.respond(*invoke.waiter, already_invoked());
  context.respond(*invoke.waiter, as_result(context.outcome_of(invoke.id, ended)));
}

// The encoding of an InputCommand, with one copy of the input instead of two.
std::string input_payload(const wire::Invoke& invoke) {
  constexpr std::uint32_t value_field = 14, content_field = 1;
  std::string payload = wire::encode(wire::InputCommand{.headers = invoke.headers});
  const std::size_t size = invoke.input.size();
  if (size == 0) return payload;
  std::array<char, 24> prefix{};
  const std::size_t value_size = 1 + wire::detail::varint_size(size) + size;
  char* end = wire::detail::put_length(prefix.data(), value_field, value_size);
  end = wire::detail::put_length(end, content_field, size);
  payload.reserve(payload.size() + prefix.size() + size);
  payload.append(prefix.data(), end).append(invoke.input);
  return payload;
}

std::string input_frame(Context& context, Live& live, const wire::Invoke& invoke) {
  std::string payload = input_payload(invoke);
  std::string frame;
  if (is_large_payload(context, payload.size())) {
    put_large_frame(context, live, frame, wire::MessageType::input_command, std::move(payload));
  } else {
    wire::put_frame(frame, wire::MessageType::input_command, payload);
  }
  return frame;
}

void begin(Context& context, const wire::Invoke& invoke) {
  Live& live = context.begin(invoke.id);
  tables::InvocationRow& row = context.change(live);
  row.target = invoke.target;
  row.retention = invoke.retention;
  row.invoked_by = invoke.invoked_by;
  row.invoked_by_target = invoke.invoked_by_target;
  if (invoke.waiter) row.waiters.push_back(*invoke.waiter);
  row.times.created = context.at;
  row.random_seed = invoke.random_seed;
  row.idempotency_key = invoke.idempotency_key;
  row.traceparent = invoke.traceparent;
  if (context.uses(wire::births)) row.born = context.partition.applied;
  if (context.uses(wire::release_3)) {
    row.restarted_from = invoke.restarted_from;
  } else {
    row.retention.promises.reset();  // a replica of the previous release drops the field
  }
  if (invoke.inherited) {
    row.deployment = invoke.inherited->deployment;
    row.protocol_version = invoke.inherited->protocol_version;
    context.take_journal(live, invoke.inherited->journal);
  } else {
    row.journal.entries = 1;
    row.journal.commands = 1;
    context.store.put(tables::journal_tail_key(invoke.id), input_frame(context, live, invoke));
    record_entry_time(context, live);
  }
  context.changes.began = true;
  if (!invoke.due || *invoke.due <= context.at) return context.admit(live);
  row.status = tables::Scheduled{.due = *invoke.due};
  row.times.scheduled = context.at;
  context.add_timer({.due = *invoke.due, .kind = wire::TimerKind::start, .id = invoke.id});
}

}  // namespace

void on(Context& context, const wire::Invoke& invoke) {
  if (Live* live = context.live(invoke.id)) return join(context, *live, invoke);
  if (const auto ended = context.ended(invoke.id)) {
    if (context.kept(invoke.id, *ended)) return answer(context, *ended, invoke);
    context.forget(invoke.id, *ended);
  }
  begin(context, invoke);
}

}  // namespace perdure::processor
