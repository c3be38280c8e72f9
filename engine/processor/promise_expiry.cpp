#include "engine/processor/promise_expiry.h"

#include <algorithm>

#include "engine/base/probe.h"
#include "engine/processor/gather.h"
#include "engine/processor/row_indexes.h"
#include "engine/wire/scope.h"

namespace perdure::processor {
namespace {

bool has_run(Context& context, const wire::InvocationId& handler, const wire::Target& target) {
  const wire::InvocationId run = run_of(handler, target);
  return context.live(run) != nullptr || context.ended(run).has_value();
}

// Returns the due time.
WallTime start_promise_timer(Context& context, tables::Timer timer,
                             const tables::PromiseTimerRow& row) {
  constexpr std::chrono::milliseconds shortest{1};
  constexpr std::chrono::milliseconds longest = std::chrono::years(1000);
  timer.due = context.at + std::clamp(row.retention, shortest, longest);
  context.add_timer(timer);
  context.store.put(tables::timer_key(timer), wire::encode(row));
  return timer.due;
}

}  // namespace

wire::InvocationId run_of(const wire::InvocationId& handler, const wire::Target& target) {
  return {.partition_key = handler.partition_key,
          .uuid = wire::workflow_id(target.service, target.key, target.scope).uuid};
}

void workflow_run(Gather& gather, const wire::InvocationId& handler, const wire::Target& target) {
  const wire::InvocationId run = run_of(handler, target);
  gather.have(tables::live_key(run));
  gather.have(tables::ended_key(run));
  gather.leaves_index_if_expired(run);
}

void forget_expired_run(Context& context, const Live& handler) {
  const wire::Target& target = handler.row.target;
  if (!context.uses(wire::release_8) || target.handler_type != wire::HandlerType::shared) return;
  const wire::InvocationId run = run_of(handler.id, target);
  const std::optional<tables::EndedRow> ended = context.ended(run);
  if (!ended || context.at < ended->kept_until) return;
  PROBE("processor.promise_met_an_expired_run");
  context.forget(run, *ended);
}

void schedule_expiry(Context& context, const Live& writer, const std::string& name,
                     std::uint32_t completion_id, tables::PromiseRow& promise) {
  const wire::Target& target = writer.row.target;
  const auto retention = writer.row.retention.promises;
  if (!retention || target.handler_type != wire::HandlerType::shared) return;
  if (has_run(context, writer.id, target)) return;
  promise.expires = start_promise_timer(
      context, {.kind = wire::TimerKind::promise, .id = writer.id, .completion_id = completion_id},
      {.target = target, .name = name, .retention = *retention});
}

void promise_expires(Gather& gather, const wire::InvocationId& handler,
                     const std::string* timer_row) {
  const auto timer = decoded<tables::PromiseTimerRow>(timer_row);
  if (!timer) return;
  workflow_run(gather, handler, timer->target);
  const auto promise = decoded<tables::PromiseRow>(
      gather.row(tables::promise_key(tables::object_of(handler, timer->target), timer->name)));
  if (!promise) return;
  for (const auto& waiter : promise->waiters) gather.have(tables::live_key(waiter.invocation));
}

void expire_promise(Context& context, const tables::Timer& timer, const std::string& timer_row) {
  const auto row = wire::decode<tables::PromiseTimerRow>(timer_row);
  CHECK(row.has_value());
  const tables::Key key = tables::promise_key(tables::object_of(timer.id, row->target), row->name);
  const std::string* bytes = context.store.get(key);
  if (bytes == nullptr) return;
  auto promise = wire::decode<tables::PromiseRow>(*bytes);
  CHECK(promise.has_value());
  if (promise->expires != timer.due) return;

  const auto still_waits = [&context](const wire::Waiter& waiter) {
    const Live* live = context.live(waiter.invocation);
    return live != nullptr && live->row.born == waiter.born;
  };
  if (has_run(context, timer.id, row->target)) {
    promise->expires.reset();
  } else if (std::ranges::any_of(promise->waiters, still_waits)) {
    promise->expires = start_promise_timer(context, timer, *row);
  } else {
    context.store.erase(key);
    return unindex_scoped_promise(context, tables::object_of(timer.id, row->target), row->name);
  }
  context.store.put(key, wire::encode(*promise));
}

}  // namespace perdure::processor
