#include "engine/processor/state_expiry.h"

#include <algorithm>
#include <optional>

#include "engine/base/probe.h"
#include "engine/processor/commands.h"
#include "engine/processor/gather.h"
#include "engine/processor/state_rows.h"
#include "engine/tables/state_ttl.h"

namespace perdure::processor {
namespace {

// The one field of the partition's row that StateExpiryReads needs.
struct TtlCount {
  std::uint64_t state_ttls = 0;
  static constexpr auto fields = wire::list(wire::field(25, "state_ttls", &TtlCount::state_ttls));
};

template <wire::Message Row>
std::optional<Row> expiry_row(Context& context, std::string_view key) {
  const std::string* bytes = context.store.get(key);
  if (bytes == nullptr) return std::nullopt;
  Result<Row> row = wire::decode<Row>(*bytes);
  CHECK(row.has_value());
  return std::move(*row);
}

// With other commands in the record, their reads would depend on the outcome of this one.
bool is_from_sweeper(const Context& context) {
  return context.by_leader != nullptr && context.is_single_command && context.uses(wire::release_6);
}

void queue_object(Context& context, std::string_view service, std::string_view object,
                  WallTime last_used) {
  context.store.put(tables::due_key(service, last_used, object), {});
  context.store.put(tables::idle_key(service, object),
                    wire::encode(tables::IdleRow{.last_used = last_used, .queued_at = last_used}));
}

void forget_service(Context& context, std::string_view service) {
  CHECK(context.partition.state_ttls > 0);
  --context.partition.state_ttls;
  context.store.erase(tables::state_ttl_key(service));
  for (const tables::KeyRange& range : {tables::due_range(service), tables::idle_range(service)}) {
    context.store.erase_range(range.from, range.to);
  }
}

// Its invocations wait for the object, although they have left its lock.
bool has_held_queue(Context& context, const tables::ObjectName& object) {
  if (object.scope.empty()) return false;
  bool is_found = false;
  const tables::KeyRange range = tables::held_queue_range(object);
  context.store.visit(range.from, range.to, [&is_found](std::string_view, const std::string&) {
    is_found = true;
    return false;
  });
  return is_found;
}

// Returns whether the state was deleted. An object that was last used after `cutoff` keeps it.
bool expire_object(Context& context, std::string_view service, std::string_view object,
                   WallTime cutoff) {
  const tables::Key key = tables::idle_key(service, object);
  const auto idle = expiry_row<tables::IdleRow>(context, key);
  if (!idle) return false;
  CHECK(idle->queued_at <= idle->last_used);
  context.store.erase(tables::due_key(service, idle->queued_at, object));
  context.store.erase(key);
  PROBE_IF(context.store.get(object) != nullptr, "processor.expiry_met_a_lock");
  if (context.store.get(object) != nullptr) return false;
  if (idle->last_used > cutoff) {
    PROBE("processor.expiry_met_a_use");
    queue_object(context, service, object, idle->last_used);
    return false;
  }
  const tables::ObjectName name = tables::object_in(object);
  CHECK(name.service == service);
  if (has_held_queue(context, name)) {
    queue_object(context, service, object, std::max(idle->last_used, context.at));
    return false;
  }
  erase_all_state(context, name);
  return true;
}

}  // namespace

void note_object_use(Context& context, const tables::ObjectName& object) {
  if (context.partition.state_ttls == 0) return;
  if (context.store.get(tables::state_ttl_key(object.service)) == nullptr) return;
  const tables::Key name = tables::lock_key(object);
  const tables::Key key = tables::idle_key(object.service, name);
  auto idle = expiry_row<tables::IdleRow>(context, key);
  if (!idle) return queue_object(context, object.service, name, context.at);
  // The clock of a new leader may be behind that of the last one.
  idle->last_used = std::max(idle->last_used, context.at);
  context.store.put(key, wire::encode(*idle));
}

void reads(Gather& gather, const wire::SetStateTtl& command) {
  gather.state_expiry().command(command);
}

void on(Context& context, const wire::SetStateTtl& command) {
  if (!is_from_sweeper(context)) return;
  const tables::Key key = tables::state_ttl_key(command.service);
  auto row = expiry_row<tables::StateTtlRow>(context, key);
  if (row && (!command.ttl || command.ttl->enabled_in != row->ttl.enabled_in)) {
    forget_service(context, command.service);
    row.reset();
  }
  if (!command.ttl) return;
  if (!row) {
    ++context.partition.state_ttls;
    row = {.enabled_at = context.at, .search_at = tables::all_of(tables::Kind::state).from};
  }
  row->ttl = *command.ttl;
  context.store.put(key, wire::encode(*row));
}

void reads(Gather& gather, const wire::TrackObjects& command) {
  gather.state_expiry().command(command);
}

void on(Context& context, const wire::TrackObjects& command) {
  if (!is_from_sweeper(context)) return;
  const tables::Key key = tables::state_ttl_key(command.service);
  auto row = expiry_row<tables::StateTtlRow>(context, key);
  if (!row || row->search_at.empty()) return;
  for (const std::string& object : command.objects) {
    if (context.store.get(tables::idle_key(command.service, object)) != nullptr) continue;
    queue_object(context, command.service, object, row->enabled_at);
  }
  row->search_at = command.resume_at;
  context.store.put(key, wire::encode(*row));
}

void reads(Gather& gather, const wire::ExpireState& command) {
  gather.state_expiry().command(command);
  for (const std::string& key : command.objects) {
    const tables::ObjectName object = tables::object_in(key);
    if (!object.scope.empty()) gather.have_range(tables::held_queue_range(object));
  }
}

void on(Context& context, const wire::ExpireState& command) {
  if (!is_from_sweeper(context)) return;
  const tables::Key key = tables::state_ttl_key(command.service);
  auto row = expiry_row<tables::StateTtlRow>(context, key);
  if (!row || row->ttl != command.ttl) return;
  const WallTime cutoff = std::min(command.as_of, context.at) - row->ttl.duration;
  for (const std::string& object : command.objects) {
    if (expire_object(context, command.service, object, cutoff)) ++row->expired;
  }
  context.store.put(key, wire::encode(*row));
}

const std::string* StateExpiryReads::row(std::string_view key) {
  if (store_.ready(key)) return store_.get(key);
  missing_.keys.emplace_back(key);
  return nullptr;
}

void StateExpiryReads::object_use(const tables::ObjectName& object) {
  const tables::Key partition_key = tables::partition_row_key();
  const std::string* partition = store_.ready(partition_key) ? store_.get(partition_key) : nullptr;
  if (partition == nullptr) return;
  if (wire::decode<TtlCount>(*partition).value_or(TtlCount()).state_ttls == 0) return;
  if (row(tables::state_ttl_key(object.service)) == nullptr) return;
  row(tables::idle_key(object.service, tables::lock_key(object)));
}

void StateExpiryReads::command(const wire::SetStateTtl& command) {
  row(tables::state_ttl_key(command.service));
}

void StateExpiryReads::command(const wire::TrackObjects& command) {
  row(tables::state_ttl_key(command.service));
  for (const std::string& object : command.objects) row(tables::idle_key(command.service, object));
}

void StateExpiryReads::command(const wire::ExpireState& command) {
  row(tables::state_ttl_key(command.service));
  for (const std::string& object : command.objects) {
    row(tables::idle_key(command.service, object));
    row(object);
  }
}

}  // namespace perdure::processor
