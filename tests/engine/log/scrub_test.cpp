// A scrub restores the copies that a lost disk or node has taken with it.
#include <gtest/gtest.h>

#include "tests/engine/log/log_nodes.h"

namespace perdure::log {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(Cluster, AWipedDiskGetsItsCopiesBack) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    for (int i = 0; i < 5; ++i) ASSERT_TRUE(nodes.commits(log, "r"));
    log.stop();
  }));
  const NodeId second = nodes.chains.chains[PartitionId(0)].chain.loglets.back().nodeset.at(1).node;
  const NodeId third = nodes.chains.chains[PartitionId(0)].chain.loglets.back().nodeset.at(2).node;
  EXPECT_EQ(nodes.held(second.raw()), "1..5");
  nodes.logs.clear();
  nodes.wipe(second.raw());
  ASSERT_TRUE(nodes.run([&] {
    // With the first away two say that there is nothing: one of them cannot know.
    nodes.isolate(1);
    EXPECT_FALSE(nodes.open(third.raw(), {.open_timeout = seconds(3)}));
    nodes.isolate(1, false);
    Log& log = *nodes.must_open(third.raw());
    EXPECT_EQ(log.tail(), Lsn(6));
    const auto scrubbed = log.scrub(nodes.loop.in(seconds(10)));
    ASSERT_TRUE(scrubbed) << scrubbed.error().detail;
    EXPECT_EQ(scrubbed->records, 5u);
    EXPECT_EQ(scrubbed->copied, 5u);
    EXPECT_EQ(log.scrub(nodes.loop.in(seconds(10)))->copied, 0u);
    log.stop();
  }));
}

TEST(Cluster, ARestoredCopyKnowsWhatWasTrimmed) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& old = *nodes.must_open(1);
    for (int i = 0; i < 5; ++i) ASSERT_TRUE(nodes.commits(old, "r"));
    ASSERT_TRUE(old.trim(Lsn(2)));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(milliseconds(50))));
    old.stop();
    const Loglet loglet = old.chain().loglets.back();
    const std::uint64_t gone = loglet.nodeset.at(1).node.raw();
    nodes.isolate(gone);
    nodes.members.at(gone - 1).state = StorageState::gone;
    nodes.members.at(gone - 1).alive = false;
    Log& log = *nodes.must_open(1);
    EXPECT_TRUE(log.scrub(nodes.loop.in(seconds(10))));
    const wal::Wal& spare = *nodes.nodes.at(loglet.nodeset.at(2).node.raw() - 1)->wal;
    EXPECT_EQ(spare.find(loglet.id).value().trim_point, Offset(2));
    log.stop();
  }));
}

// Two seconds for each part of a long log are more time than there is.
TEST(Cluster, ARestorerOfCopiesDoesNotWaitForWhoIsGoneForGood) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& old = *nodes.must_open(1);
    for (int i = 0; i < 5; ++i) ASSERT_TRUE(nodes.commits(old, "r"));
    old.stop();
    const std::uint64_t gone = old.chain().loglets.back().nodeset.at(1).node.raw();
    nodes.isolate(gone);
    nodes.members.at(gone - 1).state = StorageState::gone;
    nodes.members.at(gone - 1).alive = false;
    Log& log = *nodes.must_open(1);
    const Instant begun = nodes.loop.clock.steady();
    const auto scrubbed = log.scrub(nodes.loop.in(seconds(10)));
    ASSERT_TRUE(scrubbed) << scrubbed.error().detail;
    EXPECT_EQ(scrubbed->records, 5u);
    EXPECT_LT(nodes.loop.clock.steady() - begun, seconds(1));
    log.stop();
  }));
}

}  // namespace
}  // namespace perdure::log
