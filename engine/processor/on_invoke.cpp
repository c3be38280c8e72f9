// Invoke: somebody wants a handler to run.  Its id is its name: a second Invoke of the
// same name starts nothing, and its waiter is told what the first one brings, except that
// a workflow runs once and says so.
#include <algorithm>
#include <string_view>
#include <vector>

#include "engine/base/probe.h"
#include "engine/processor/commands.h"
#include "engine/processor/gather.h"
#include "engine/processor/history.h"
#include "engine/processor/hooks.h"
#include "engine/processor/payloads.h"
#include "engine/processor/repairs.h"
#include "engine/processor/requests.h"
#include "engine/processor/row_indexes.h"
#include "engine/tables/labels.h"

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

// An InputCommand that borrows from the record, so that encoding it is the only copy.
struct InputView {
  struct Header {
    std::string_view key, value;
    static constexpr auto fields =
        wire::list(wire::field(1, "key", &Header::key), wire::field(2, "value", &Header::value));
  };
  struct Value {
    std::string_view content;
    static constexpr auto fields = wire::list(wire::field(1, "content", &Value::content));
  };
  std::vector<Header> headers;
  Value value;
  static constexpr auto fields = wire::list(wire::field(1, "headers", &InputView::headers),
                                            wire::field(14, "value", &InputView::value));
};

std::string input_frame(Context& context, Live& live, const wire::Invoke& invoke) {
  InputView input{.headers = {}, .value = {.content = invoke.input}};
  input.headers.reserve(invoke.headers.size());
  for (const auto& [key, value] : invoke.headers) input.headers.push_back({key, value});
  std::string frame;
  if (is_large_payload(context, wire::encoded_size(input))) {
    std::string payload = wire::encode(input);
    put_large_frame(context, live, frame, wire::MessageType::input_command,
                    payload_row(context, payload, &payload));
  } else {
    wire::put_message(frame, wire::MessageType::input_command, input);
  }
  return frame;
}

void begin(Context& context, const wire::Invoke& invoke) {
  Live& live = context.begin(invoke.id);
  tables::InvocationRow& row = context.change(live);
  row.target = invoke.target;
  if (!row.target.scope.empty()) context.partition.has_scopes = true;
  index_scoped_key(context, invoke.id, row.target);
  row.retention = invoke.retention;
  row.invoked_by = invoke.invoked_by;
  row.invoked_by_target = invoke.invoked_by_target;
  if (invoke.waiter) row.waiters.push_back(*invoke.waiter);
  row.times.created = context.at;
  row.random_seed = invoke.random_seed;
  row.idempotency_key = invoke.idempotency_key;
  row.traceparent = invoke.traceparent;
  row.trigger = invoke.trigger;
  row.slot_holders = invoke.slot_holders;
  if (context.uses(wire::release_7)) row.submitted_at = invoke.submitted_at;
  if (context.uses(wire::births)) row.born = context.partition.applied;
  if (context.uses(wire::release_3)) {
    row.restarted_from = invoke.restarted_from;
  } else {
    row.retention.promises.reset();  // a replica of the previous release drops the field
  }
  if (!context.uses(wire::repairs)) row.retention.failure = {};
  row.is_hook_work = invoke.is_hook_work;
  if (!invoke.labels.empty() && context.uses(wire::invocation_labels)) {
    row.labels = invoke.labels;
    for (const std::uint64_t hash : tables::label_hashes(row.labels))
      context.store.put(tables::label_key(hash, invoke.id), {});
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
  if (invoke.due && context.uses(wire::ordered_starts)) row.times.due = *invoke.due;
  watch_deadline(context, live);
  if (!invoke.due || *invoke.due <= context.at) return context.admit(live);
  delay_start(context, live, *invoke.due);
}

}  // namespace

void delay_start(Context& context, Live& live, WallTime due) {
  const std::uint64_t arrival =
      context.uses(wire::ordered_starts)
          ? tables::arrival_of(context.partition.applied, context.delayed_starts++)
          : 0;
  live.row.status = tables::Scheduled{.due = due, .arrival = arrival};
  live.row.times.scheduled = context.at;
  context.add_timer(
      {.due = due, .kind = wire::TimerKind::start, .id = live.id, .arrival = arrival});
}

void reads(Gather& gather, const wire::Invoke& invoke) {
  gather.begins(invoke.id, invoke.target, invoke.waiter);
  removed_request_reads(gather, invoke);
  if (invoke.restarted_from && gather.owns(*invoke.restarted_from))
    gather.outcome_of(*invoke.restarted_from);
}

void on(Context& context, const wire::Invoke& invoke) {
  if (is_removed_request(context, invoke)) {
    PROBE("processor.removed_request_repeated");
    return;
  }
  if (Live* live = context.live(invoke.id)) return join(context, *live, invoke);
  const auto ended = context.ended(invoke.id);
  if (ended && context.kept(invoke.id, *ended)) return answer(context, *ended, invoke);
  if (invoke.restarted_from && !note_restart(context, invoke)) return;
  if (ended) context.forget(invoke.id, *ended);
  begin(context, invoke);
}

}  // namespace perdure::processor
