#include "engine/cluster/leaving.h"

#include <gtest/gtest.h>

#include "tests/engine/tables/memory_disk.h"
#include "tests/support/loop_world.h"

namespace perdure::cluster::leaving_test {
namespace {

// After a power cut, the node would otherwise take its own drain for an operator's.
TEST(Leaving, ItsMarkIsDurableBeforeTheDrainBegins) {
  tests::MemoryDisk disk;
  tests::LoopWorld host({.disk = &disk});
  int changes = 0;
  const auto change_state = [&](NodeId /*node*/, membership::NodeState /*state*/) {
    EXPECT_TRUE(disk.files.contains("leaving") && disk.synced.contains(""));
    ++changes;
    return Result<void>();
  };
  ASSERT_TRUE(host.loop.run([&] {
    EXPECT_TRUE(
        leave({.world = host.world, .self = NodeId(1), .change_state = change_state}, io::never));
  }));
  EXPECT_EQ(changes, 2);
}

}  // namespace
}  // namespace perdure::cluster::leaving_test
