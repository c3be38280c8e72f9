// Where damage falls on a disk, and what it leaves there.
#include "sim/framework/disk/damage.h"

#include <gtest/gtest.h>

#include <set>

namespace perdure::sim {
namespace {

void lay_durably(DiskStore& disk, const std::string& path, const std::string& bytes) {
  const auto file = disk.open(path, io::Open::create);
  ASSERT_TRUE(file);
  ASSERT_TRUE(disk.write(*file, 0, bytes));
  ASSERT_TRUE(disk.sync(*file, disk.write_number()));
  ASSERT_TRUE(disk.sync_folder(""));
}

TEST(Damage, AMisdirectedSectorStandsElsewhereAndIsMissingInItsPlace) {
  const std::string a(DiskStore::sector, 'a'), b(DiskStore::sector, 'b');
  const std::string zeros(DiskStore::sector, '\0');
  std::set<std::string> outcomes;
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    DiskStore disk(seed, 1, 1 << 20);
    lay_durably(disk, "file", a + b);
    misdirect_a_sector(disk, Dice(seed, "test"));
    EXPECT_TRUE(disk.damaged());
    EXPECT_EQ(disk.bytes("file"), disk.durable_bytes("file"));
    outcomes.insert(*disk.bytes("file"));
  }
  // The last two went where no file is.
  EXPECT_EQ(outcomes, (std::set{zeros + a, b + zeros, zeros + b, a + zeros}));
}

TEST(Damage, IsNotWastedOnASegmentThatWasNeverUsed) {
  DiskStore disk(1, 1, 1 << 20);
  lay_durably(disk, "00000001.segment", std::string(65536, '\0'));
  flip_bits(disk, Dice(1, "test"), 1);
  EXPECT_FALSE(disk.damaged());
  lay_durably(disk, "small", "x");
  flip_bits(disk, Dice(1, "test"), 1);
  EXPECT_NE(disk.durable_bytes("small"), "x");
}

}  // namespace
}  // namespace perdure::sim
