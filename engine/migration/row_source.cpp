#include "engine/migration/row_source.h"

namespace perdure::migration {

Result<std::optional<std::string>> RowSource::value(PartitionId partition, std::string_view key) {
  TRY(found, values(partition, {std::string(key)}));
  return std::move(found.front());
}

Result<void> RowSource::each_row(PartitionId partition, tables::KeyRange range,
                                 const Visit& visit) {
  while (true) {
    TRY(piece, rows(partition, range));
    if (piece.empty()) return {};
    for (auto& [key, row] : piece) TRY_VOID(visit(key, row));
    range.from = piece.back().first + '\0';
  }
}

Result<void> RowSource::each_row(tables::Kind kind, const Visit& visit) {
  for (std::uint64_t p = 0; p < partitions(); ++p)
    TRY_VOID(each_row(PartitionId(p), tables::all_of(kind), visit));
  return {};
}

}  // namespace perdure::migration
