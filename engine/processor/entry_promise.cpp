// Promises of a workflow: whoever of its handlers comes first completes one, all others
// of them may wait for it.
#include "engine/base/match.h"
#include "engine/processor/entries.h"
#include "engine/processor/gather.h"
#include "engine/processor/promise_expiry.h"
#include "engine/processor/row_indexes.h"

namespace perdure::processor {
namespace {

using enum wire::MessageType;

bool has_promises(const Live& live) {
  return live.row.target.service_type == wire::ServiceType::workflow;
}

tables::Key key_of(const Live& live, std::string_view name) {
  return tables::promise_key(tables::object_of(live.id, live.row.target), name);
}

tables::PromiseRow read(Context& context, const tables::Key& key) {
  const std::string* bytes = context.store.get(key);
  if (!bytes) return {};
  Result<tables::PromiseRow> row = wire::decode<tables::PromiseRow>(*bytes);
  CHECK(row.has_value());
  return std::move(*row);
}

void put_promise(Context& context, const Live& live, std::string_view name,
                 const tables::PromiseRow& promise) {
  context.store.put(key_of(live, name), wire::encode(promise));
  index_scoped_promise(context, tables::object_of(live.id, live.row.target), name);
}

wire::Failure already_completed() {
  return {.code = 409, .message = "promise was already completed"};
}

}  // namespace

void promise_entry_reads(Gather& gather, const wire::Entry& entry, const wire::Target& target) {
  const auto named = wire::decode<wire::PromiseCommand>(entry.payload);  // all three have it
  if (!named) return;
  if (target.handler_type == wire::HandlerType::shared) workflow_run(gather, entry.id, target);
  const tables::Key key = tables::promise_key(tables::object_of(entry.id, target), named->key);
  if (entry.type != complete_promise_command) return void(gather.have(key));
  const auto promise = decoded<tables::PromiseRow>(gather.row(key));
  if (!promise) return;
  for (const auto& waiter : promise->waiters) gather.answered(waiter);
}

void get_promise(Context& context, Live& live, const wire::PromiseCommand& get) {
  if (!has_promises(live)) return;
  forget_expired_run(context, live);
  const tables::Key key = key_of(live, get.key);
  tables::PromiseRow promise = read(context, key);
  if (promise.result.index() != 0) {
    return context.complete(live, get_promise_completion, get.result_completion_id,
                            as_result(promise.result));
  }
  promise.waiters.push_back({.invocation = live.id,
                             .notification = get_promise_completion,
                             .completion_id = get.result_completion_id,
                             .born = live.row.born});
  schedule_expiry(context, live, get.key, get.result_completion_id, promise);
  put_promise(context, live, get.key, promise);
}

void peek_promise(Context& context, Live& live, const wire::PromiseCommand& peek) {
  if (!has_promises(live)) return;
  forget_expired_run(context, live);
  const tables::PromiseRow promise = read(context, key_of(live, peek.key));
  context.complete(live, peek_promise_completion, peek.result_completion_id,
                   as_result(promise.result));
}

void complete_promise(Context& context, Live& live, const wire::CompletePromiseCommand& complete) {
  if (!has_promises(live)) return;
  forget_expired_run(context, live);
  const tables::Key key = key_of(live, complete.key);
  tables::PromiseRow promise = read(context, key);
  if (promise.result.index() != 0) {
    return context.complete(live, complete_promise_completion, complete.result_completion_id,
                            already_completed());
  }
  promise.result = complete.completion;
  if (promise.result.index() == 0) promise.result = wire::Value{};
  for (const auto& waiter : promise.waiters) context.respond(waiter, as_result(promise.result));
  promise.waiters.clear();
  schedule_expiry(context, live, complete.key, complete.result_completion_id, promise);
  put_promise(context, live, complete.key, promise);
  context.complete(live, complete_promise_completion, complete.result_completion_id, wire::Void{});
}

}  // namespace perdure::processor
