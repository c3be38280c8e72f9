#include "engine/node/rollback_watch.h"

#include <gtest/gtest.h>

#include "engine/cluster/rollback_files.h"
#include "tests/engine/wal/wal_node.h"
#include "tests/support/bare_world.h"
#include "tests/support/counting_random.h"

namespace perdure::node::rollback_watch_test {
namespace {

TEST(RollbackWatch, ALogThatIsOlderThanItsDirectoryIsClosedAndRefused) {
  wal::WalNode node;
  node.start();
  node.kill();
  tests::CountingRandom random;
  const tests::BareWorld bare({.clock = node.loop->clock,
                               .fibers = node.loop->fibers,
                               .random = random,
                               .trace = node.trace,
                               .disk = &node.disk});
  const cluster::Layout layout{.streams = 1, .storage_id = 7};
  ASSERT_TRUE(node.run([&] {
    ASSERT_TRUE(
        cluster::store_write_mark(node.disk, layout.storage_id, 0, {.stream = 0, .count = 3}));
    const auto opened = open_whole_stream(bare.world, layout, 0, 0, node.options);
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().code, Code::corrupt);
    EXPECT_TRUE(opened.error().detail.contains("ends at write mark 0, but had reached 3"));
  }));
}

}  // namespace
}  // namespace perdure::node::rollback_watch_test
