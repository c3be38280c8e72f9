// Temporary tables for all partitions of a cluster, which share one budget of memory.
// backup::remove_leftovers() deletes them once they are closed.
#pragma once

#include <memory>
#include <vector>

#include "engine/io/world.h"
#include "engine/migration/row_source.h"
#include "engine/tables/store.h"

namespace perdure::migration {

class ScratchTables final : public RowSource {
 public:
  explicit ScratchTables(io::World& world) : world_(world) {}

  // Partition p gets backup::scratch_of(first + p). Parks.
  Result<void> open(std::uint64_t partitions, std::uint64_t first = 0);

  tables::Store& store(PartitionId partition) { return *stores_.at(partition.raw()); }
  io::Family& family(PartitionId partition) { return *families_.at(partition.raw()); }
  // Call this after each small unit of work. It frees memory if needed, and lets other fibers run.
  Result<void> relieve();
  Result<void> flush();

  std::uint64_t partitions() const override { return stores_.size(); }
  Result<Rows> rows(PartitionId partition, const tables::KeyRange& range) override;
  Result<Values> values(PartitionId partition, const std::vector<std::string>& keys) override;

 private:
  io::World& world_;
  std::vector<std::unique_ptr<io::Family>> families_;
  std::vector<std::unique_ptr<tables::Store>> stores_;
  std::uint64_t units_ = 0;
};

}  // namespace perdure::migration
