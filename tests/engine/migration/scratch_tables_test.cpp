#include "engine/migration/scratch_tables.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/engine/tables/test_family.h"
#include "tests/support/loop_world.h"

namespace perdure::migration::scratch_tables_test {
namespace {

class TestTables final : public io::Tables {
 public:
  io::Fibers* fibers = nullptr;

 private:
  Result<std::unique_ptr<io::Family>> open(std::string_view /*family*/) override {
    return std::make_unique<tests::TestFamily>(*fibers);
  }
  Result<void> drop(std::string_view /*family*/) override { return {}; }
  Result<void> import_family(std::string_view /*family*/, std::string_view /*folder*/) override {
    return fail(Code::invalid, "the test imports nothing");
  }
  Result<void> verify_export(std::string_view /*folder*/) override { return {}; }
  Result<std::vector<std::string>> list() override { return {}; }
};

TEST(ScratchTables, AllPartitionsShareOneBudgetOfMemory) {
  constexpr std::uint64_t partitions = 4, row_bytes = 1 << 20;
  TestTables tables;
  tests::LoopWorld host({.tables = &tables});
  tables.fibers = &host.loop.fibers;
  ASSERT_TRUE(host.loop.run([&] {
    ScratchTables scratch(host.world);
    ASSERT_TRUE(scratch.open(partitions));
    for (std::uint64_t row = 0; row < 40; ++row) {
      scratch.store(PartitionId(row % partitions))
          .put("row" + std::to_string(row), std::string(row_bytes, 'x'));
      ASSERT_TRUE(scratch.relieve());
      std::size_t in_memory = 0;
      for (std::uint64_t p = 0; p < partitions; ++p)
        in_memory += scratch.store(PartitionId(p)).active_bytes();
      ASSERT_LE(in_memory, 25 * row_bytes);
    }
  }));
}

}  // namespace
}  // namespace perdure::migration::scratch_tables_test
