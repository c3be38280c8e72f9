#include "engine/backup/rebuild.h"

#include <gtest/gtest.h>

#include "sim/framework/world/guests.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {
namespace {

class LargeSnapshot final : public backup::Source {
 public:
  std::vector<Lsn> bases() const override { return {Lsn(7)}; }
  std::uint64_t bytes_of(std::size_t /*index*/) const override { return 1000; }
  Result<void> fetch(std::size_t /*index*/, tables::Snapshots& /*into*/) override {
    return fail(Code::failed, "the download has begun");
  }
  Result<Records> read(Lsn /*from*/) override { return Records(); }
};

TEST(Rebuild, DownloadsOnlyASnapshotThatFits) {
  Universe universe({.seed = 1});
  std::vector<Code> errors;
  universe.add_host({.name = "n1"}).start(on_shard_0([&](io::World& world) {
    for (const std::uint64_t spare : {999U, 1000U}) {
      LargeSnapshot source;
      tables::Snapshots into(world.disk, world.trace, PartitionId(0));
      const backup::RebuildTarget target{
          .through = {}, .fits = [spare](std::uint64_t bytes) { return bytes <= spare; }};
      const processor::Owner owner{.partition = PartitionId(0), .partitions = 1};
      errors.push_back(backup::rebuild(world, owner, source, target, into).error().code);
    }
  }));
  EXPECT_TRUE(universe.run_until(60 * second, [&] { return errors.size() == 2; }));
  EXPECT_EQ(errors, (std::vector{Code::full, Code::failed}));
}

}  // namespace
}  // namespace perdure::sim
