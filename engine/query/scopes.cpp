#include "engine/query/scopes.h"

#include <algorithm>
#include <functional>
#include <ranges>
#include <set>

#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/query/labels.h"
#include "engine/query/parallel.h"
#include "engine/query/raw_rows.h"
#include "engine/tables/scoped_keys.h"
#include "engine/tables/scoped_state.h"

namespace perdure::query {
namespace {

// A key with more invocations is frequent enough to be found through the other indexes.
constexpr std::size_t scoped_ids_max = 2'000;

bool is_narrower_without_scopes(const Wanted& wanted) {
  if (wanted.id || wanted.scope) return false;
  if (wanted.plan == nullptr) return wanted.service_key.has_value();
  if (wanted.plan->scope() || wanted.plan->ids()) return false;
  const PartitionKeys with = wanted.plan->partition_keys(true);
  const PartitionKeys without = wanted.plan->partition_keys(false);
  return wanted.service_key || with.first != without.first || with.last != without.last;
}

// The key of an invocation plan that may match scoped ones.
std::optional<std::string> key_in_scopes(const ScanPlan* plan) {
  if (plan == nullptr || !is_invocation_table(*plan->table) || plan->ids() || plan->scope() == "")
    return std::nullopt;
  return plan->service_key();
}

Result<void> read_scope_flags(const Reading& reading) {
  bool has_scopes = false, are_keys_indexed = true;
  const auto read_partition = [&](std::size_t partition) -> Result<void> {
    TRY(bytes, read_row(reading, PartitionId(partition), tables::partition_row_key()));
    TRY(row, wire::decode<tables::PartitionRow>(bytes.value_or("")));
    has_scopes = has_scopes || row.has_scopes;
    are_keys_indexed = are_keys_indexed && tables::has_scoped_keys_indexed(row);
    if (row.has_scopes)
      reading.known.scoped_partitions[PartitionId(partition)] =
          tables::is_scoped_state_indexed(row);
    return {};
  };
  TRY_VOID(in_parallel(reading, reading.source.partitions(), read_partition));
  reading.known.has_scopes = has_scopes;
  reading.known.are_scoped_keys_indexed = are_keys_indexed;
  return {};
}

// Passes the keys of a range in all partitions with scopes to `see`, until that returns false.
Result<void> read_scoped(const Reading& reading, const tables::KeyRange& range,
                         const std::function<bool(std::string_view key)>& see) {
  const auto known = std::views::keys(reading.known.scoped_partitions);
  const std::vector<PartitionId> partitions(known.begin(), known.end());
  return in_parallel(reading, partitions.size(), [&](std::size_t i) -> Result<void> {
    RawRows rows(reading, partitions[i], range);
    while (true) {
      TRY(row, rows.next());
      if (row == nullptr || !see(row->first)) return {};
    }
  });
}

Result<std::vector<std::string>> scopes_in(const Reading& reading, const tables::KeyRange& index) {
  std::set<std::string> scopes;
  TRY_VOID(read_scoped(reading, index, [&scopes](std::string_view key) {
    scopes.emplace(tables::object_in_scoped_state(key).scope);
    return true;
  }));
  return std::vector<std::string>(scopes.begin(), scopes.end());
}

// A scope that is named like the key has the partition key of the unscoped object, whose range is
// read in any case.
Result<void> read_scoped_ids(const Reading& reading, const std::string& key) {
  const std::uint64_t unscoped = wire::keyed_partition_key(key);
  const std::size_t ids_max = knob("query.scoped_ids_max", scoped_ids_max);
  std::vector<wire::InvocationId> ids;
  TRY_VOID(read_scoped(reading, tables::scoped_key_range(tables::scoped_key_hash(key)),
                       [&](std::string_view row) {
                         const wire::InvocationId id = tables::scoped_key_in(row).id;
                         if (id.partition_key != unscoped) ids.push_back(id);
                         return ids.size() <= ids_max;
                       }));
  std::ranges::sort(ids);
  auto& known = reading.known.scoped_ids[key];
  if (ids.size() <= ids_max) known = std::move(ids);
  return {};
}

}  // namespace

Result<void> learn_scopes(const Reading& reading, const Wanted& wanted) {
  const std::optional<std::string> key = wanted.id ? std::nullopt : key_in_scopes(wanted.plan);
  if (!reading.known.has_scopes && (key || is_narrower_without_scopes(wanted)))
    TRY_VOID(read_scope_flags(reading));
  if (!key || !reading.known.are_scoped_keys_indexed || reading.known.scoped_ids.contains(*key))
    return {};
  return read_scoped_ids(reading, *key);
}

PlannedReads planned_reads(const Reading& reading, const ScanPlan& plan) {
  if (const auto* labelled = labelled_ids(reading, plan))
    return {.keys = {}, .has_range = false, .ids = *labelled};
  const std::optional<std::string> key = key_in_scopes(&plan);
  const auto known = key ? reading.known.scoped_ids.find(*key) : reading.known.scoped_ids.end();
  if (!key || known == reading.known.scoped_ids.end() || !known->second)
    return {.keys = planned_keys(reading, plan)};
  const std::vector<wire::InvocationId>& ids = known->second.value();
  PROBE_IF(!ids.empty(), "query.scoped_key_looked_up");
  const PartitionKeys keys = plan.partition_keys(/*may_have_scopes=*/false);
  const std::optional<std::string> scope = plan.scope();
  if (!scope) return {.keys = keys, .ids = ids};
  if (keys.first == wire::keyed_partition_key(*key)) return {.keys = keys};
  const auto in_scope =
      std::ranges::equal_range(ids, keys.first, {}, &wire::InvocationId::partition_key);
  return {.keys = keys, .has_range = false, .ids = in_scope};
}

bool can_find_state_scopes(const Reading& reading) {
  return reading.known.has_scopes.has_value() &&
         std::ranges::all_of(std::views::values(reading.known.scoped_partitions), std::identity());
}

Result<std::vector<std::string>> scopes_with_state(const Reading& reading, std::string_view service,
                                                   std::string_view key) {
  return scopes_in(reading, tables::scoped_state_range(service, key));
}

Result<std::vector<std::string>> scopes_with_promises(const Reading& reading,
                                                      std::string_view service,
                                                      std::string_view key) {
  return scopes_in(reading, tables::scoped_promise_range(service, key));
}

}  // namespace perdure::query
