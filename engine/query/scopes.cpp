#include "engine/query/scopes.h"

#include <algorithm>
#include <ranges>

#include "engine/query/parallel.h"
#include "engine/query/raw_rows.h"
#include "engine/tables/scoped_state.h"

namespace perdure::query {
namespace {

bool is_narrower_without_scopes(const Wanted& wanted) {
  if (wanted.id || wanted.scope) return false;
  if (wanted.plan == nullptr) return wanted.service_key.has_value();
  if (wanted.plan->scope() || wanted.plan->ids()) return false;
  const PartitionKeys with = wanted.plan->partition_keys(true);
  const PartitionKeys without = wanted.plan->partition_keys(false);
  return wanted.service_key || with.first != without.first || with.last != without.last;
}

}  // namespace

Result<void> learn_scopes(const Reading& reading, const Wanted& wanted) {
  if (reading.known.has_scopes || !is_narrower_without_scopes(wanted)) return {};
  bool has_scopes = false;
  const auto read_partition = [&](std::size_t partition) -> Result<void> {
    TRY(bytes, read_row(reading, PartitionId(partition), tables::partition_row_key()));
    TRY(row, wire::decode<tables::PartitionRow>(bytes.value_or("")));
    has_scopes = has_scopes || row.has_scopes;
    if (row.has_scopes)
      reading.known.scoped_partitions[PartitionId(partition)] =
          tables::is_scoped_state_indexed(row);
    return {};
  };
  TRY_VOID(in_parallel(reading, reading.source.partitions(), read_partition));
  reading.known.has_scopes = has_scopes;
  return {};
}

bool can_find_state_scopes(const Reading& reading) {
  return reading.known.has_scopes.has_value() &&
         std::ranges::all_of(std::views::values(reading.known.scoped_partitions), std::identity());
}

Result<std::vector<std::string>> scopes_with_state(const Reading& reading, std::string_view service,
                                                   std::string_view key) {
  const auto known = std::views::keys(reading.known.scoped_partitions);
  const std::vector<PartitionId> partitions(known.begin(), known.end());
  std::vector<std::string> scopes;
  const auto read_index = [&](std::size_t i) -> Result<void> {
    RawRows rows(reading, partitions[i], tables::scoped_state_range(service, key));
    for (std::string last;;) {
      TRY(row, rows.next());
      if (row == nullptr) return {};
      const std::string_view scope = tables::object_in_scoped_state(row->first).scope;
      if (scope != last) last = scopes.emplace_back(scope);
    }
  };
  TRY_VOID(in_parallel(reading, partitions.size(), read_index));
  return scopes;
}

}  // namespace perdure::query
