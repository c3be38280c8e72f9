#include "engine/processor/requests.h"

#include <algorithm>

namespace perdure::processor {
namespace {

constexpr std::chrono::milliseconds prune_step = std::chrono::minutes(1);

// One field of tables::PartitionRow.
struct LastRemovedRequest {
  WallTime submitted_at;
  static constexpr auto fields =
      wire::list(wire::field(31, "last_removed_request", &LastRemovedRequest::submitted_at));
};

// The ingress draws a seed for each request, so a client's next request for the same id differs.
tables::Key removed_request_key(const wire::InvocationId& id, WallTime submitted_at,
                                std::uint64_t random_seed) {
  return tables::request_key(submitted_at, {.high = random_seed, .low = id.uuid.low});
}

// A first submission is nearly always later than every removed one, and needs no lookup.
bool may_be_removed(const wire::Invoke& invoke, WallTime last_removed_request) {
  return invoke.submitted_at != WallTime() && invoke.submitted_at <= last_removed_request;
}

}  // namespace

void prune_requests(WallTime now, tables::PartitionRow& partition, tables::Store& store) {
  if (now - request_window <= partition.requests_pruned + prune_step) return;
  partition.requests_pruned = now - request_window;
  const tables::KeyRange old = tables::requests_before(partition.requests_pruned);
  store.erase_range(old.from, old.to);
}

void remember_request(Context& context, const wire::InvocationId& id, WallTime submitted_at,
                      std::uint64_t random_seed) {
  if (submitted_at == WallTime()) return;
  CHECK(context.uses(wire::release_7));
  tables::PartitionRow& partition = context.partition;
  prune_requests(context.at, partition, context.store);
  partition.last_removed_request = std::max(partition.last_removed_request, submitted_at);
  if (submitted_at < partition.requests_pruned) return;
  context.store.put(removed_request_key(id, submitted_at, random_seed), {});
}

bool may_be_forgotten(const wire::Record& record, const tables::PartitionRow& partition) {
  if (record.commands.size() != 1) return false;
  const auto* invoke = std::get_if<wire::Invoke>(&record.commands.front().body);
  return invoke != nullptr && may_be_removed(*invoke, partition.last_removed_request) &&
         invoke->submitted_at < partition.requests_pruned;
}

// The ingress submits an Invoke alone, so no other command of the record moves the partition's
// mark.
void removed_request_reads(Gather& gather, const wire::Invoke& invoke) {
  if (invoke.submitted_at == WallTime()) return;
  const auto last = decoded<LastRemovedRequest>(gather.row_in_memory(tables::partition_row_key()));
  if (!last || !may_be_removed(invoke, last->submitted_at)) return;
  gather.have(removed_request_key(invoke.id, invoke.submitted_at, invoke.random_seed));
}

bool is_removed_request(Context& context, const wire::Invoke& invoke) {
  return context.is_single_command &&
         may_be_removed(invoke, context.partition.last_removed_request) &&
         context.store.get(
             removed_request_key(invoke.id, invoke.submitted_at, invoke.random_seed)) != nullptr;
}

}  // namespace perdure::processor
