#include "engine/processor/state_rows.h"

#include <utility>

#include "engine/base/probe.h"
#include "engine/processor/commands.h"
#include "engine/processor/gather.h"
#include "engine/tables/scoped_state.h"

namespace perdure::processor {
namespace {

bool has_index_rows(const Context& context, const tables::ObjectName& object) {
  return !object.scope.empty() && context.uses(wire::release_9);
}

}  // namespace

void put_state(Context& context, const tables::ObjectName& object, std::string_view key,
               std::string value) {
  context.store.put(tables::state_key(object, key), std::move(value));
  if (has_index_rows(context, object)) context.store.put(tables::scoped_state_key(object, key), {});
}

void erase_state(Context& context, const tables::ObjectName& object, std::string_view key) {
  context.store.erase(tables::state_key(object, key));
  if (has_index_rows(context, object)) context.store.erase(tables::scoped_state_key(object, key));
}

void erase_all_state(Context& context, const tables::ObjectName& object) {
  const tables::KeyRange state = tables::state_range(object);
  context.store.erase_range(state.from, state.to);
  if (!has_index_rows(context, object)) return;
  const tables::KeyRange index = tables::scoped_state_range(object);
  context.store.erase_range(index.from, index.to);
}

void reads(Gather& gather, const wire::IndexScopedState& command) {
  for (const std::string& key : command.keys) gather.have(key);
}

void on(Context& context, const wire::IndexScopedState& command) {
  if (context.by_leader == nullptr) return;
  for (const std::string& key : command.keys) {
    if (context.store.get(key) == nullptr) continue;
    PROBE("processor.scoped_state_back_filled");
    const tables::ObjectName object = tables::object_in(key);
    CHECK(has_index_rows(context, object));
    context.store.put(tables::scoped_state_key(object, tables::state_key_in(key, object)), {});
  }
  context.partition.unindexed_state = command.resume_at;
}

}  // namespace perdure::processor
