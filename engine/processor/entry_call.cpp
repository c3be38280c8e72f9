// Calls of other handlers.  The leader has resolved whom they mean, so the name of the
// callee is known at once, wherever it lives.
#include "engine/processor/entries.h"
#include "engine/processor/flow_rows.h"
#include "engine/processor/gather.h"
#include "engine/wire/labels.h"

namespace perdure::processor {
namespace {

void tell_id(Context& context, Live& live, std::uint32_t completion_id,
             const wire::InvocationId& callee) {
  context.complete(live, wire::MessageType::call_invocation_id_completion, completion_id,
                   callee.text());
}

wire::Invoke invoke_of(const Context& context, const Live& caller, const wire::Callee& callee,
                       const std::string& input, const std::vector<wire::KeyValue>& headers,
                       const std::optional<std::string>& idempotency_key) {
  wire::Invoke invoke{.id = callee.id,
                      .target = callee.target,
                      .headers = headers,
                      .input = input,
                      .invoked_by = caller.id,
                      .invoked_by_target = caller.row.target,
                      .retention = callee.retention,
                      .idempotency_key = idempotency_key,
                      .random_seed = callee.random_seed,
                      .traceparent = caller.row.traceparent,
                      .is_hook_work = caller.row.is_hook_work};
  if (!context.uses(wire::repairs)) invoke.retention.failure = {};
  if (!context.uses(wire::invocation_labels)) return invoke;
  invoke.labels = callee.labels;
  wire::add_labels(invoke.labels, caller.row.labels);
  return invoke;
}

}  // namespace

void call_entry_reads(Gather& gather, const wire::Entry& entry) {
  if (!entry.callee || !gather.owns(entry.callee->id)) return;
  const std::optional<wire::Waiter> caller =
      entry.type == wire::MessageType::call_command
          ? std::optional(wire::Waiter{.invocation = entry.id})
          : std::nullopt;
  gather.begins(entry.callee->id, entry.callee->target, caller);
}

void call(Context& context, Live& live, const wire::CallCommand& call, const wire::Callee& callee) {
  tell_id(context, live, call.invocation_id_notification_idx, callee.id);
  context.change(live).open_calls.push_back(
      {.callee = callee.id, .completion_id = call.result_completion_id});
  wire::Invoke invoke =
      invoke_of(context, live, callee, call.parameter, call.headers, call.idempotency_key);
  invoke.waiter = wire::Waiter{.invocation = live.id,
                               .notification = wire::MessageType::call_completion,
                               .completion_id = call.result_completion_id,
                               .born = live.row.born};
  note_call(context, live, invoke);
  context.send(callee.id, {.body = std::move(invoke)});
}

void one_way_call(Context& context, Live& live, const wire::OneWayCallCommand& call,
                  const wire::Callee& callee) {
  tell_id(context, live, call.invocation_id_notification_idx, callee.id);
  wire::Invoke invoke =
      invoke_of(context, live, callee, call.parameter, call.headers, call.idempotency_key);
  if (call.invoke_time > 0) {
    invoke.due = date_of(call.invoke_time);
  }
  context.send(callee.id, {.body = std::move(invoke)});
}

}  // namespace perdure::processor
