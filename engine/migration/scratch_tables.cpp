#include "engine/migration/scratch_tables.h"

#include "engine/backup/rebuild.h"
#include "engine/base/knob.h"
#include "engine/tables/scan.h"

namespace perdure::migration {
namespace {

constexpr std::size_t scratch_memory_bytes = 24u << 20;
constexpr std::size_t scratch_piece_bytes = 32u << 10;
constexpr std::uint64_t units_per_turn = 256;

}  // namespace

Result<void> ScratchTables::open(std::uint64_t partitions, std::uint64_t first) {
  for (std::uint64_t p = 0; p < partitions; ++p) {
    TRY(opened, world_.tables.open(backup::scratch_of(PartitionId(first + p))));
    families_.push_back(std::move(opened));
    stores_.push_back(std::make_unique<tables::Store>(world_.fibers, *families_.back()));
  }
  return {};
}

Result<void> ScratchTables::relieve() {
  if (++units_ % units_per_turn == 0) TRY_VOID(world_.fibers.sleep_until(world_.fibers.now()));
  std::size_t bytes = 0;
  for (const auto& each : stores_) bytes += each->dirty() ? each->active_bytes() : 0;
  return bytes < knob("migration.scratch_memory_bytes", scratch_memory_bytes, 32u << 10)
             ? Result<void>()
             : flush();
}

Result<void> ScratchTables::flush() {
  for (const auto& each : stores_) {
    if (!each->dirty()) continue;
    each->freeze();
    TRY_VOID(each->write_frozen());
  }
  return {};
}

Result<RowSource::Rows> ScratchTables::rows(PartitionId partition, const tables::KeyRange& range) {
  TRY(scan, store(partition).scan(range.from, range.to));
  return scan->next(knob("migration.scratch_piece_bytes", scratch_piece_bytes));
}

Result<RowSource::Values> ScratchTables::values(PartitionId partition,
                                                const std::vector<std::string>& keys) {
  if (!store(partition).dirty()) return family(partition).get_all(keys);
  Values found;
  for (const std::string& key : keys) {
    TRY(row, store(partition).read(key));
    found.push_back(std::move(row));
  }
  return found;
}

}  // namespace perdure::migration
