#include "engine/processor/held_queues.h"

#include "engine/base/probe.h"

namespace perdure::processor {
namespace {

using tables::LockEdit;
using tables::LockView;

tables::Key held_queue_of(const Live& live) {
  return tables::held_queue_key(tables::object_of(live.id, live.row.target),
                                live.row.target.limit_key);
}

std::string& lock_row_of(Context& context, const Live& live) {
  return context.store.edit(tables::lock_key(tables::object_of(live.id, live.row.target)));
}

std::optional<wire::InvocationId> held_head(Context& context, const Live& live) {
  if (!may_have_held_queue(live.row.target)) return std::nullopt;
  const std::string* const row = context.store.get(held_queue_of(live));
  return row != nullptr ? LockView(*row).holder() : std::nullopt;
}

void pass_lock_on(Context& context, const Live& live) {
  CHECK(!context.queued(live));
  LockEdit(lock_row_of(context, live)).let_go();
  context.let_next_in(tables::object_of(live.id, live.row.target));
}

// The row of the next head is not read, so it does not learn its position in the lock.
void promote_next_head(Context& context, const Live& head) {
  std::string& row = context.store.edit(held_queue_of(head));
  const std::optional<tables::LockItem> item = LockView(row).next();
  if (!item) return context.store.erase(held_queue_of(head));
  const wire::InvocationId next = wire::InvocationId::from_bytes(item->bytes).value();
  LockEdit queue(row);
  queue.pop();
  queue.hold(next, context.at);
  LockEdit(lock_row_of(context, head)).push(tables::Waiting::invocation, next.bytes());
}

void remove_from_lock(std::string& row, const wire::InvocationId& id) {
  LockEdit lock(row);
  const LockView view(row);
  if (view.held_by(id)) return lock.let_go();
  for (auto item = view.next(); item; item = view.after(*item)) {
    if (lock.remove(item->position, id)) return;
  }
}

}  // namespace

bool wait_behind_held_head(Context& context, Live& live) {
  if (live.row.flow || held_head(context, live).value_or(live.id) == live.id) return false;
  PROBE("processor.waits_behind_held_head");
  LockEdit queue(context.store.edit(held_queue_of(live)));
  context.change(live).status = tables::Active{
      .queued_at = queue.push(tables::Waiting::invocation, live.id.bytes()), .is_held = true};
  pass_lock_on(context, live);
  return true;
}

void release_lock(Context& context, const Live& live) {
  CHECK(context.uses(wire::release_8) && may_have_held_queue(live.row.target));
  CHECK(!tables::has_run(live.row));
  CHECK(held_head(context, live).value_or(live.id) == live.id);
  LockEdit(context.store.edit(held_queue_of(live))).hold(live.id, context.at);
  pass_lock_on(context, live);
}

bool regain_lock(Context& context, Live& live) {
  CHECK(held_head(context, live) == live.id);
  LockEdit lock(lock_row_of(context, live));
  if (lock.idle()) {
    lock.hold(live.id, context.at);
    return true;
  }
  PROBE("processor.held_head_met_a_lock");
  tables::InvocationRow& row = context.change(live);
  row.status = tables::Active{.queued_at = lock.push(tables::Waiting::invocation, live.id.bytes())};
  row.flow.reset();
  return false;
}

bool leave_held_queue(Context& context, const Live& live) {
  const std::optional<wire::InvocationId> head = held_head(context, live);
  if (head == live.id) {
    promote_next_head(context, live);
    std::string& lock = lock_row_of(context, live);
    remove_from_lock(lock, live.id);
    if (!LockView(lock).held()) context.let_next_in(tables::object_of(live.id, live.row.target));
    return true;
  }
  const auto* const active = std::get_if<tables::Active>(&live.row.status);
  if (active == nullptr || !active->is_held) return false;
  const bool was_there =
      LockEdit(context.store.edit(held_queue_of(live))).remove(active->queued_at, live.id);
  CHECK(was_there);
  return true;
}

}  // namespace perdure::processor
