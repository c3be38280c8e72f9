#include <gtest/gtest.h>

#include "tests/engine/log/log_nodes.h"

namespace perdure::log::renew_test {
namespace {

Options options_of_first(std::uint32_t copies) {
  return {.node = NodeId(1),
          .incarnation = Incarnation(1),
          .replication = {.copies = copies},
          .current_replication = [copies] { return Replication{.copies = copies}; }};
}

TEST(Renewal, CommitsTheRecordsInFlightWithALowerReplication) {
  LogNodes nodes(3);
  nodes.replication = {.copies = 3};
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    EXPECT_TRUE(nodes.commits(log, "a"));
    nodes.isolate(3);
    EXPECT_FALSE(nodes.commits(log, "b", std::chrono::seconds(1)));
    EXPECT_TRUE(log.renew(options_of_first(2), {}));
    EXPECT_TRUE(nodes.commits(log, "c"));
    EXPECT_EQ(log.chain().loglets.size(), 2U);
    EXPECT_EQ(log.read(Lsn(2), 1).value().front().second, "b");
    EXPECT_EQ(log.read(Lsn(3), 1).value().front().second, "c");
    log.stop();
  }));
}

TEST(Renewal, LeavesTheLogletOfASuccessorAlone) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& replaced = *nodes.must_open(1);
    EXPECT_TRUE(nodes.commits(replaced, "a"));
    // Its seal cannot finish before the successor has extended the chain.
    nodes.isolate(1);
    io::Group renewing(nodes.loop.fibers);
    renewing.start("renew", [&] { EXPECT_FALSE(replaced.renew(options_of_first(2), {})); });
    Log& successor = *nodes.must_open(2);
    nodes.isolate(1, false);
    renewing.join();
    EXPECT_EQ(replaced.ended().value().code, Code::fenced);
    EXPECT_TRUE(nodes.commits(successor, "b"));
    replaced.stop();
    successor.stop();
  }));
}

TEST(Renewal, DoesNotMakeARunningScrubMissRecords) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    EXPECT_TRUE(nodes.commits(log, "a"));
    EXPECT_TRUE(log.renew(options_of_first(2), {}));
    EXPECT_TRUE(nodes.commits(log, "b"));
    nodes.isolate(3);  // The scrub waits for this node at the first loglet.
    io::Group scrubbing(nodes.loop.fibers);
    scrubbing.start("scrub", [&] {
      EXPECT_EQ(log.scrub(nodes.loop.in(std::chrono::seconds(20))).value_or(Scrubbed()).records,
                2U);
    });
    EXPECT_TRUE(log.renew(options_of_first(2), {}));
    EXPECT_TRUE(nodes.commits(log, "c"));
    scrubbing.join();
    log.stop();
  }));
}

// Node 1 is drained. Node 2 would get the only copy, and has died unnoticed.
TEST(Renewal, KeepsWritingWhileTheChosenNodeIsSilent) {
  LogNodes nodes(3);
  nodes.replication = {.copies = 1};
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    nodes.members[0].state = StorageState::read_only;
    nodes.members[2].alive = false;
    nodes.isolate(2);
    io::Group renewing(nodes.loop.fibers);
    renewing.start("renew", [&] { EXPECT_TRUE(log.renew(options_of_first(1), {})); });
    EXPECT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(std::chrono::seconds(1))));
    EXPECT_TRUE(nodes.commits(log, "a"));
    nodes.members[1].alive = false;
    nodes.members[2].alive = true;
    renewing.join();
    EXPECT_EQ(log.chain().loglets.back().nodeset.front().node, NodeId(3));
    EXPECT_TRUE(nodes.commits(log, "b"));
    log.stop();
  }));
}

// A loglet on nodes 4 and 5 and one other could never be sealed.
TEST(Opening, ChoosesNoNodesThatHaveDiedUnnoticed) {
  LogNodes nodes(5);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& first = *nodes.must_open(1, {.readers = {NodeId(2), NodeId(3)}});
    EXPECT_TRUE(nodes.commits(first, "a"));
    first.stop();
    nodes.isolate(4);
    nodes.isolate(5);
    io::Group detecting(nodes.loop.fibers);
    detecting.start("detect", [&] {
      EXPECT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(std::chrono::seconds(1))));
      nodes.members[3].alive = nodes.members[4].alive = false;
    });
    Log& second = *nodes.must_open(2, {.readers = {NodeId(4), NodeId(5)}});
    EXPECT_TRUE(nodes.commits(second, "b"));
    detecting.join();
    second.stop();
    Log* const third = nodes.must_open(3);
    if (third != nullptr) third->stop();
  }));
}

TEST(Opening, AReplacedWriterLeavesTheLogletOfItsSuccessorAlone) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& first = *nodes.must_open(3);
    EXPECT_TRUE(nodes.commits(first, "a"));
    first.stop();
    nodes.isolate(1);
    bool is_writer = true;
    io::Group opening(nodes.loop.fibers);
    opening.start("open", [&] {
      const auto opened = nodes.open(1, {.is_writer = [&] { return is_writer; }});
      EXPECT_TRUE(!opened && opened.error().code == Code::fenced);
    });
    Log& successor = *nodes.must_open(2);
    is_writer = false;
    nodes.isolate(1, false);
    opening.join();
    EXPECT_TRUE(nodes.commits(successor, "b"));
    successor.stop();
  }));
}

}  // namespace
}  // namespace perdure::log::renew_test
