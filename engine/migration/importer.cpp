#include "engine/migration/importer.h"

#include <algorithm>

#include "engine/base/bytes.h"
#include "engine/processor/context.h"
#include "engine/tables/lock.h"
#include "engine/tables/schedules.h"
#include "engine/tables/scoped_state.h"
#include "engine/tables/topic_marks.h"
#include "engine/wire/packed_revisions.h"

namespace perdure::migration {
namespace {

constexpr Lsn generation_max{std::uint64_t{1} << 56};

bool uses_lock(const tables::InvocationRow& row) {
  return processor::has_lock(row.target) && !std::holds_alternative<tables::Scheduled>(row.status);
}

constexpr std::size_t unpacked_schema_bytes_max = 8 << 20;

bool waits_in_lane(const tables::InvocationRow& row) {
  return row.flow && row.flow->stage == tables::FlowStage::waiting;
}

Result<void> check_schema(const wire::Schema& schema) {
  if (!std::ranges::is_sorted(schema.services, {}, &wire::Service::name) ||
      !std::ranges::is_sorted(schema.deployments, {}, &wire::Deployment::id))
    return fail(Code::invalid, "services must be sorted by name, and deployments by age");
  for (const wire::Service& service : schema.services) {
    if (schema.find_deployment(service.deployment) == nullptr)
      return fail(Code::invalid, "the deployment of service '" + service.name + "' is missing");
  }
  for (const wire::Deployment& deployment : schema.deployments) {
    for (const wire::Service& revision : deployment.services) {
      if (const auto whole = wire::unpacked(schema, revision); !whole)
        return fail(Code::invalid, whole.error().detail);
    }
  }
  return {};
}

}  // namespace

Importer::Importer(ScratchTables& scratch, std::uint64_t payload_bytes_min) : scratch_(scratch) {
  for (std::uint64_t p = 0; p < scratch.partitions(); ++p) {
    partitions_.push_back({.store = scratch.store(PartitionId(p)),
                           .row = {.partition = PartitionId(p),
                                   .partitions = scratch.partitions(),
                                   .features = wire::features_known,
                                   .is_indexed = true,
                                   .payload_bytes_min = payload_bytes_min}});
  }
}

Result<void> Importer::add(Item item) {
  if (has_ended_) return fail(Code::invalid, "an item follows 'end'");
  if (cluster_.has_value() == std::holds_alternative<Cluster>(item))
    return fail(Code::invalid, "'cluster' must be the first item, and no other");
  if (invocation_ && !std::holds_alternative<Entry>(item)) {
    TRY_VOID(invocation_->finish(partitions_[tables::permit_partition.raw()].store));
    invocation_.reset();
  }
  if (lock_ && !std::holds_alternative<Queued>(item)) {
    owner_of(tables::object_in(lock_->key).partition_key)
        .store.put(lock_->key, std::move(lock_->row));
    lock_.reset();
  }
  TRY_VOID(std::visit([this](auto& each) { return this->take(each); }, item));
  return scratch_.relieve();
}

NewPartition& Importer::owner_of(std::uint64_t partition_key) {
  return partitions_[wire::partition_of(partition_key, partitions_.size()).raw()];
}

Result<tables::InvocationRow> Importer::unfinished(const wire::InvocationId& id) {
  TRY(row, owner_of(id.partition_key).store.read(tables::live_key(id)));
  if (!row)
    return fail(Code::invalid, id.text() + " is not an unfinished invocation of an earlier item");
  return wire::decode<tables::InvocationRow>(*row);
}

Result<void> Importer::take(Cluster& item) {
  if (item.generation > generation_max) return fail(Code::invalid, "'generation' is too large");
  TRY_VOID(check_schema(item.schema));
  if (wire::encoded_size(item.schema) > unpacked_schema_bytes_max)
    wire::pack_revisions(item.schema);
  cluster_ = std::move(item);
  return {};
}

Result<void> Importer::take(Invocation& item) {
  if (item.row.born >= applied())
    return fail(Code::invalid, "'born' is above the cluster's 'generation'");
  NewPartition& partition = owner_of(item.id.partition_key);
  if (item.completed) {
    // Completed invocations come in the order of their ids, so one partition at a time needs
    // memory.
    NewPartition* const previous = std::exchange(last_indexed_, &partition);
    if (previous != nullptr && previous != &partition)
      previous->index.flush(previous->store, previous->row);
  } else {
    without_turn_ += waits_in_lane(item.row) ? 1 : 0;
    without_lock_ += uses_lock(item.row) && !(item.row.flow && item.row.flow->lacks_lock) ? 1 : 0;
  }
  std::vector<Entry> entries = std::exchange(item.entries, {});
  invocation_.emplace(partition, std::move(item));
  for (Entry& entry : entries) TRY_VOID(take(entry));
  return {};
}

Result<void> Importer::take(Entry& item) {
  if (!invocation_) return fail(Code::invalid, "an 'entry' must follow its invocation");
  return invocation_->append(std::move(item));
}

Result<void> Importer::take(const Turn& item) {
  TRY(row, unfinished(item.id));
  if (!waits_in_lane(row) || row.flow.value().ticket != 0)
    return fail(Code::invalid, item.id.text() + " does not wait for a turn");
  NewPartition& partition = owner_of(item.id.partition_key);
  tables::FlowState& flow = row.flow.value();
  flow.ticket = ++partition.row.last_ticket;
  ++partition.row.waiting;
  --without_turn_;
  const wire::Target& target = row.target;
  partition.store.put(
      tables::waiting_key(tables::lane_prefix(tables::lane_of(target, flow)), flow.ticket),
      wire::encode(
          tables::WaitingRow{item.id, target.service_type, target.handler_type, target.key}));
  partition.store.put(tables::live_key(item.id), wire::encode(row));
  return {};
}

Result<tables::InvocationRow> Importer::user_of_lock(const wire::InvocationId& id) {
  TRY(row, unfinished(id));
  if (uses_lock(row) && tables::lock_key(tables::object_of(id, row.target)).str() ==
                            tables::lock_key(tables::object_in(lock_.value().key)).str())
    return std::move(row);
  return fail(Code::invalid, id.text() + " does not need the lock of this object");
}

Result<void> Importer::take(const Lock& item) {
  const tables::ObjectName object = item.object.name();
  lock_ = {.key = (item.limit_key ? tables::held_queue_key(object, *item.limit_key)
                                  : tables::lock_key(object))
                      .str()};
  tables::LockEdit(lock_->row).hold(item.holder, item.since);
  TRY_VOID(user_of_lock(item.holder));
  if (!item.limit_key) --without_lock_;
  return {};
}

Result<void> Importer::take(const Queued& item) {
  if (!lock_ || item.id.has_value() == item.patch.has_value())
    return fail(Code::invalid, "'queued' must follow its lock, and have either an id or a patch");
  tables::LockEdit lock(lock_->row);
  if (!item.id) {
    lock.push(tables::Waiting::patch, wire::encode(item.patch.value()));
    return {};
  }
  TRY(row, user_of_lock(*item.id));
  auto* const active = std::get_if<tables::Active>(&row.status);
  if (active == nullptr)
    return fail(Code::invalid, item.id->text() + " has started, so it cannot be queued");
  active->queued_at = lock.push(tables::Waiting::invocation, item.id->bytes());
  --without_lock_;
  owner_of(item.id->partition_key).store.put(tables::live_key(*item.id), wire::encode(row));
  return {};
}

Result<void> Importer::take(State& item) {
  const tables::ObjectName object = item.object.name();
  NewPartition& partition = owner_of(object.partition_key);
  partition.store.put(tables::state_key(object, item.name), std::move(item.value));
  if (object.scope.empty()) return {};
  partition.row.has_scopes = true;
  partition.store.put(tables::scoped_state_key(object, item.name), {});
  return {};
}

Result<void> Importer::take(const Promise& item) {
  const tables::ObjectName object = item.object.name();
  NewPartition& partition = owner_of(object.partition_key);
  partition.row.has_scopes |= !object.scope.empty();
  partition.store.put(tables::promise_key(object, item.name), wire::encode(item.row));
  return {};
}

Result<void> Importer::take(const PromiseExpiry& item) {
  owner_of(item.id.partition_key)
      .store.put(
          tables::timer_key({item.due, wire::TimerKind::promise, item.id, item.completion_id}),
          wire::encode(item.row));
  return {};
}

Result<wire::StateTtl> Importer::state_ttl_of(const std::string& service) const {
  const wire::Service* const found = schema().find_service(service);
  if (found != nullptr && found->state_ttl) return *found->state_ttl;
  return fail(Code::invalid, "the state of service '" + service + "' does not expire");
}

Result<void> Importer::take(const StateExpiry& item) {
  TRY(ttl, state_ttl_of(item.service));
  tables::StateTtlRow row{.ttl = ttl, .enabled_at = item.enabled_at, .expired = item.expired};
  if (item.is_searching) row.search_at = tables::all_of(tables::Kind::state).from;
  for (NewPartition& partition : partitions_) {
    partition.store.put(tables::state_ttl_key(item.service), wire::encode(row));
    ++partition.row.state_ttls;
    row.expired = 0;  // Readers add up the partitions.
  }
  return {};
}

Result<void> Importer::take(const LastUse& item) {
  TRY_VOID(state_ttl_of(item.object.service));
  const tables::ObjectName object = item.object.name();
  tables::Store& store = owner_of(object.partition_key).store;
  store.put(tables::idle_key(object.service, tables::lock_key(object)),
            wire::encode(tables::IdleRow{item.at, item.at}));
  store.put(tables::due_key(object.service, item.at, tables::lock_key(object)), {});
  return {};
}

// A counter is "rule:SCOPE[/LIMIT KEY]" or "cluster:SUBJECT".
Result<void> Importer::take(const wire::MarkRate& item) {
  constexpr std::string_view rule = "rule:";
  const std::string_view head = std::string_view(item.counter).substr(0, item.counter.find('/'));
  NewPartition& partition = head.starts_with(rule)
                                ? owner_of(wire::partition_key_of(head.substr(rule.size()), ""))
                                : partitions_[tables::permit_partition.raw()];
  std::string row;
  put_be(row, item.full_at_us);
  partition.store.put(tables::rate_key(item.counter), std::move(row));
  // A leader reads no row of flow control unless its partition has given a ticket.
  ++partition.row.last_ticket;
  return {};
}

Result<void> Importer::take(const Schedule& item) {
  const wire::InvocationId id = wire::schedule_id(item.row.definition.name);
  tables::Store& store = owner_of(id.partition_key).store;
  store.put(tables::schedule_key(id), wire::encode(item.row));
  store.put(tables::schedule_payload_key(id), wire::encode(item.payload));
  return {};
}

Result<void> Importer::take(const TopicPosition& item) {
  for (const NewPartition& partition : partitions_)
    partition.store.put(tables::topic_mark_key(item.subscription, item.partition),
                        wire::encode(item.mark));
  return {};
}

Result<void> Importer::take(const End& /*item*/) {
  if (without_turn_ != 0)
    return fail(Code::invalid, "an invocation that waits in a lane has no 'turn'");
  if (without_lock_ != 0)
    return fail(Code::invalid,
                "'lock' and 'queued' must name each invocation that needs a lock once");
  for (NewPartition& partition : partitions_) {
    partition.index.flush(partition.store, partition.row);
    partition.row.applied = applied();
    partition.store.put(tables::partition_row_key(), wire::encode(partition.row));
  }
  TRY_VOID(scratch_.flush());
  has_ended_ = true;
  return {};
}

}  // namespace perdure::migration
