#include "engine/query/scopes.h"

#include "engine/query/parallel.h"
#include "engine/query/raw_rows.h"
#include "engine/tables/rows.h"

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
    return {};
  };
  TRY_VOID(in_parallel(reading, reading.source.partitions(), read_partition));
  reading.known.has_scopes = has_scopes;
  return {};
}

}  // namespace perdure::query
