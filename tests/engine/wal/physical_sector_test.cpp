// A power cut may garble the whole physical sector of 4 KiB that is being written.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/engine/wal/wal_node.h"

namespace perdure::wal {
namespace {

constexpr std::uint32_t physical = usual_physical_sector_bytes;

Options with_sectors_of(std::uint32_t bytes) {
  Options options = tiny_options();
  options.segment_bytes = options.first_segment_bytes = physical_sectors_per_segment_min * physical;
  options.physical_sector_bytes = bytes;
  return options;
}

std::string path_of_segment(std::uint32_t number) {
  return "wal/0/0000000" + std::to_string(number) + ".segment";
}

void garble_sector_at(WalNode& node, Position at) {
  node.disk.overwrite(path_of_segment(segment_of(at)), byte_of(at) - (byte_of(at) % physical),
                      std::string(physical, 'g'));
}

void write_record(WalNode& node, std::uint64_t offset, std::size_t bytes) {
  ASSERT_TRUE(node.run([&] { ASSERT_TRUE(node.write(1, offset, std::string(bytes, 'x'))); }));
}

void expect_records_up_to(WalNode& node, std::uint64_t last) {
  const IntervalSet held = node.wal->held(LogletId(1), Offset(1), offset_max);
  EXPECT_EQ(held.intervals(), (std::vector<IntervalSet::Interval>{{1, last}}));
}

TEST(PhysicalSector, TheNextWriteSharesNoneWithAcknowledgedRecords) {
  // Around the sizes at which a batch needs no padding frame, and at which it needs another sector.
  for (std::size_t bytes = physical - 800; bytes < physical; bytes += 24) {
    WalNode node(1, with_sectors_of(physical));
    node.start();
    write_record(node, 1, 10);
    write_record(node, 2, bytes);
    const Position next = node.wal->head();
    node.lose_power();
    garble_sector_at(node, next);
    node.start();
    node.run([&] { EXPECT_EQ(node.read(1, 2), std::string(bytes, 'x')); });
    EXPECT_EQ(node.wal->loglets().size(), 1U);
  }
}

TEST(PhysicalSector, TheFirstWriteToAnOldLogLosesNothing) {
  WalNode node(1, with_sectors_of(sector_bytes));
  node.start();
  for (std::uint64_t offset = 1; offset <= 11; ++offset) write_record(node, offset, 10);
  node.lose_power();
  node.options = with_sectors_of(physical);
  node.start();
  const Position next = node.wal->head();
  ASSERT_NE(byte_of(next) % physical, 0U);
  node.lose_power();
  garble_sector_at(node, next);
  node.start();
  expect_records_up_to(node, 11);
  write_record(node, 12, 10);
  EXPECT_EQ(byte_of(node.wal->head()) % physical, 0U);
}

TEST(PhysicalSector, AHeadThatIsGarbledWithItsFirstBatchIsRepaired) {
  WalNode node(1, with_sectors_of(physical));
  node.start();
  std::uint64_t torn = 0;
  while (segment_of(node.wal->head()) == 1) write_record(node, ++torn, 10);
  node.lose_power();
  garble_sector_at(node, position_of(2, 0));
  for (int start = 0; start < 2; ++start) {
    node.start();
    expect_records_up_to(node, torn - 1);
    node.run([&] { EXPECT_TRUE(node.wal->verify_segment(2, node.disk)); });
    node.lose_power();
  }
}

TEST(PhysicalSector, AGarbledHeadBeforeALaterBatchIsCorruption) {
  WalNode node(1, with_sectors_of(physical));
  node.start();
  write_record(node, 1, 10);
  write_record(node, 2, 10);
  node.lose_power();
  garble_sector_at(node, position_of(1, 0));
  EXPECT_FALSE(node.try_start());
  EXPECT_TRUE(node.error.starts_with("corrupt")) << node.error;
}

}  // namespace
}  // namespace perdure::wal
