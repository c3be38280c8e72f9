#include "engine/node/ballast.h"

#include <gtest/gtest.h>

#include <array>

#include "host/manual_loop.h"
#include "tests/support/bare_world.h"
#include "tests/support/counting_random.h"
#include "tests/support/crash_disk.h"
#include "tests/support/silent_trace.h"

namespace perdure::node::ballast_test {
namespace {

TEST(Ballast, IsMadeAgainAfterAFailedResizeHasRemovedIt) {
  host::ManualLoop loop;
  tests::CrashDisk disk(loop.fibers, 1);
  tests::CountingRandom random;
  tests::SilentTrace trace;
  tests::BareWorld bare({.clock = loop.clock,
                         .fibers = loop.fibers,
                         .random = random,
                         .trace = trace,
                         .disk = &disk});
  const std::array shards = {cluster::DiskUse{.stored_bytes = 1 << 20}};
  const cluster::DiskFacts facts{.free_bytes = 1 << 30,
                                 .shards = shards,
                                 .small_segment_bytes = 4096,
                                 .whole_segment_bytes = 4096};
  ASSERT_TRUE(loop.run([&] {
    Ballast ballast(bare.world);
    disk.fail_shrinks(1);
    ballast.assess(facts);
    ASSERT_EQ(disk.used(), 0U);
    const cluster::DiskSpace space = ballast.assess(facts);
    EXPECT_GE(disk.used(), space.reserve_bytes);
  }));
}

}  // namespace
}  // namespace perdure::node::ballast_test
