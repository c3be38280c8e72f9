// What a copy promises, and what becomes of it when its disk is full or stands still.
#include <gtest/gtest.h>

#include "tests/engine/log/log_nodes.h"

namespace perdure::log {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A sync of the second copy never returns: whatever its process has read and taken is no copy.
TEST(Copies, ACopyCountsWhenItIsDurable) {
  LogNodes nodes(2);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(log.append("a"));
    ASSERT_TRUE(log.wait_committed(Lsn(1), nodes.loop.in(seconds(1))));
    nodes.at(2).disk.crash_at(1);
    ASSERT_TRUE(log.append("b"));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(seconds(1))));
    ASSERT_TRUE(log.append("c"));
    EXPECT_FALSE(log.wait_committed(Lsn(2), nodes.loop.in(seconds(3))));
    EXPECT_EQ(nodes.at(2).wal->find(log.chain().loglets.back().id)->last, Offset(3));  // taken
    log.stop();
  }));
}

// Else a power loss takes it back, and the writer finds a copy that knows of no end (restate
// #3932).
TEST(Copies, ASealCountsWhenItIsDurable) {
  LogNodes nodes(1);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    LogletStore& store = *nodes.at(1).store;
    EXPECT_TRUE(store.seal(LogletId(7), nodes.loop.in(seconds(1))));
    EXPECT_TRUE(store.tail(LogletId(7)).sealed);
    nodes.at(1).disk.crash_at(1);
    EXPECT_FALSE(store.seal(LogletId(8), nodes.loop.in(seconds(1))));
    EXPECT_FALSE(store.tail(LogletId(8)).sealed);
    EXPECT_TRUE(store.copy(LogletId(8)).sealed);  // and yet it takes no more
  }));
}

// Before anybody is answered for the seal, and before it is durable: what is committed after that
// turn may lie above the tail that a sealer finds (restate #2094).
TEST(Copies, AWriterIsToldOfASealInTheTurnInWhichItComes) {
  LogNodes nodes(1);
  nodes.replication = {.copies = 1};
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(log.append("a"));
    ASSERT_TRUE(nodes.at(1).store->begin_seal(log.chain().loglets.back().id));
    ASSERT_TRUE(log.ended().has_value());
    EXPECT_EQ(log.ended()->code, Code::fenced);
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(seconds(1))));
    EXPECT_EQ(log.committed(), Lsn(0));  // though "a" is durable by now
    log.stop();
  }));
}

// Another's answer, on its way when the seal came, would have made it committed.
TEST(Copies, WhatIsInFlightWhenASealComesStaysUnknown) {
  LogNodes nodes(3);
  nodes.one_way = milliseconds(50);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(log.append("a"));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(milliseconds(20))));
    ASSERT_TRUE(nodes.at(1).store->begin_seal(log.chain().loglets.back().id));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(seconds(1))));
    EXPECT_EQ(log.committed(), Lsn(0));
    log.stop();
  }));
}

// Nobody tells it of the new chain, and its own copy was not asked.
TEST(Copies, AWriterHearsOfASealFromAnyCopy) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(log.append("a"));
    ASSERT_TRUE(log.wait_committed(Lsn(1), nodes.loop.in(seconds(1))));
    const Loglet loglet = log.chain().loglets.back();
    const NodeId other = loglet.nodeset.at(1).node;
    ASSERT_TRUE(nodes.at(other).store->seal(loglet.id, nodes.loop.in(seconds(1))));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(milliseconds(50))));
    ASSERT_TRUE(log.ended().has_value());
    EXPECT_EQ(log.ended()->code, Code::fenced);
    log.stop();
  }));
}

TEST(Copies, AWriterIsToldWhenItsLogletIsDropped) {
  LogNodes nodes(1);
  nodes.replication = {.copies = 1};
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(log.append("a"));
    ASSERT_TRUE(log.wait_committed(Lsn(1), nodes.loop.in(seconds(1))));
    const LogletId loglet = log.chain().loglets.back().id;
    LogletStore& store = *nodes.at(1).store;
    ASSERT_TRUE(store.drop(loglet, LogletId(loglet.raw() + 1)));
    EXPECT_TRUE(log.ended().has_value());
    EXPECT_EQ(store.tail(loglet).last, Offset(0));
    EXPECT_TRUE(store.copy(loglet).replaced);
    log.stop();
  }));
}

// What is trimmed was committed: who says "up to 0" of it would be waited for, for ever.
TEST(Copies, ACopyEndsNowhereBelowItsTrimPoint) {
  LogNodes nodes(1);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    LogletStore& store = *nodes.at(1).store;
    ASSERT_TRUE(store.seal(LogletId(7), nodes.loop.in(seconds(1))));
    ASSERT_TRUE(store.trim(LogletId(7), Offset(5)));
    EXPECT_EQ(store.tail(LogletId(7)).last, Offset(5));
    EXPECT_EQ(store.tail(LogletId(7)).committed, Offset(5));
  }));
}

// The first copy has a record that its loglet, as the chain says, does not.
TEST(Copies, NobodyReadsWhatLiesBeyondTheEndOfALoglet) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& old = *nodes.must_open(1);
    ASSERT_TRUE(old.append("a"));
    ASSERT_TRUE(old.wait_committed(Lsn(1), nodes.loop.in(seconds(1))));
    nodes.isolate(1);
    ASSERT_TRUE(old.append("never"));
    Log& young = *nodes.must_open(3);
    ASSERT_EQ(young.tail(), Lsn(2));
    ASSERT_TRUE(young.append("b"));
    ASSERT_TRUE(young.wait_committed(Lsn(2), nodes.loop.in(seconds(1))));
    nodes.isolate(1, false);
    Log& again = *nodes.must_open(1);
    std::string all;
    for (Lsn at(1); at <= again.committed();) {
      const auto records = again.read(at, 1000);
      ASSERT_TRUE(records && !records->empty());
      for (const auto& [lsn, bytes] : *records) all += bytes, at = lsn.next();
    }
    EXPECT_EQ(all, "ab");
    const auto reader = nodes.reader(1);
    EXPECT_EQ(nodes.read_up_to(*reader, Lsn(2)), "a b ");
    reader->stop();
    old.stop(), young.stop(), again.stop();
  }));
}

// Readers believe a copy in this.
TEST(Copies, ACopyKnowsCommittedWhatItsWriterSaysAndNoMore) {
  LogNodes nodes(1);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    LogletStore& store = *nodes.at(1).store;
    const std::vector<std::string_view> records = {"a", "b", "c"};
    Offer offer{.writer = {NodeId(2), Incarnation(1)},
                .first = Offset(1),
                .last = Offset(3),
                .committed = Offset(0)};
    ASSERT_TRUE(store.offer(LogletId(7), offer, records));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(seconds(1))));
    EXPECT_EQ(store.tail(LogletId(7)).last, Offset(3));
    EXPECT_EQ(store.tail(LogletId(7)).committed, Offset(0));
    offer.first = Offset(4), offer.committed = Offset(2);
    ASSERT_TRUE(store.offer(LogletId(7), offer, {}));
    EXPECT_EQ(store.tail(LogletId(7)).committed, Offset(2));
    offer.committed = Offset(1);  // an older frame
    ASSERT_TRUE(store.offer(LogletId(7), offer, {}));
    EXPECT_EQ(store.tail(LogletId(7)).committed, Offset(2));
  }));
}

// Until this node's stream takes no more of that kind.
void fill(LogNodes& nodes, std::uint64_t n, wal::Admission admission, std::size_t bytes = 500) {
  wal::Wal& wal = *nodes.at(n).wal;
  const std::string junk(bytes, 'j');
  const LogletId other = loglet_id(PartitionId(9), 1);
  Offset next = wal.find(other) ? wal.find(other)->last.next() : Offset(1);
  while (true) {
    const auto at =
        wal.append({.loglet = other, .offset = next, .bytes = junk, .admission = admission});
    if (!at && at.error().code == Code::full) return;
    if (at) next = next.next();
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(at ? Duration(0) : seconds(1))));
  }
}

// A log is trimmed by whoever has opened it.  So it must open though disks are full and its last
// record is on one of them only, for all that can be asked (log_cluster seed 41210).
void open_with_full_disks(LogNodes& nodes, wal::Admission full_for, Lsn expected_tail) {
  nodes.wal_options.bytes_max = 256 << 10;
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& old = *nodes.must_open(1);
    ASSERT_TRUE(old.append("a"));
    ASSERT_TRUE(old.wait_committed(Lsn(1), nodes.loop.in(seconds(5))));
    fill(nodes, 2, full_for), fill(nodes, 3, full_for);
    nodes.isolate(2);
    nodes.drop = [](NodeId from, NodeId, std::string_view) { return from == NodeId(1); };
    ASSERT_TRUE(old.append("b"));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(milliseconds(20))));
    nodes.at(2).serving.start("comes back", [&] {
      if (nodes.loop.fibers.sleep_until(nodes.loop.in(seconds(3)))) nodes.isolate(2, false);
    });
    Log& young = *nodes.must_open(3);
    EXPECT_EQ(young.tail(), expected_tail);
    old.stop(), young.stop();
  }));
  EXPECT_GE(nodes.trace.events["log.repair.started"], 1u);
}

// The seal itself finds no room; its answer has to wait, and its writer may not go on meanwhile.
TEST(Copies, ACopyIsClosedThoughItsSealFindsNoRoom) {
  LogNodes nodes(1);
  nodes.wal_options.bytes_max = 256 << 10;
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    LogletStore& store = *nodes.at(1).store;
    const std::string_view record = "a";
    Offer offer{.writer = {NodeId(2), Incarnation(1)}, .first = Offset(1), .last = Offset(1)};
    ASSERT_TRUE(store.offer(LogletId(7), offer, {&record, 1}));
    fill(nodes, 1, wal::Admission::reserved, 1);
    ASSERT_FALSE(store.begin_seal(LogletId(7)));
    offer.first = offer.last = Offset(2);
    const auto taken = store.offer(LogletId(7), offer, {&record, 1});
    ASSERT_TRUE(taken);
    EXPECT_EQ(taken->verdict, Verdict::sealed);
    EXPECT_FALSE(store.tail(LogletId(7)).sealed);
  }));
}

// A log that is refused is still a log: it goes on once there is room.
TEST(Copies, AFullDiskDoesNotEndALog) {
  LogNodes nodes(1);
  nodes.replication = {.copies = 1};
  nodes.wal_options.bytes_max = 256 << 10;
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    fill(nodes, 1, wal::Admission::ordinary);
    const auto refused = log.append(std::string(500, 'x'));
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, Code::full);
    EXPECT_FALSE(log.ended().has_value());
    EXPECT_EQ(log.tail(), Lsn(1));
    log.stop();
  }));
}

TEST(Copies, WhatWritersMayNotUseIsEnoughForARepair) {
  LogNodes nodes(3);
  open_with_full_disks(nodes, wal::Admission::finishing, Lsn(3));
}

// When all have answered it is sure that nobody was ever told that "b" is safe.
TEST(Copies, WithoutAnyRoomWhatWasNeverCommittedIsLeftBehind) {
  LogNodes nodes(3);
  open_with_full_disks(nodes, wal::Admission::repairing, Lsn(2));
}

// The others have smaller segments.  Nobody else will ever hold "b", so nobody was told of it.
TEST(Copies, WhatIsTooLargeForTheOthersIsLeftBehind) {
  LogNodes nodes(3);
  nodes.open_disk(nodes.at(1), false);
  nodes.wal_options.segment_bytes = 32 << 10;
  nodes.open_disk(nodes.at(2), false), nodes.open_disk(nodes.at(3), false);
  ASSERT_TRUE(nodes.run([&] {
    Log& old = *nodes.must_open(1);
    ASSERT_TRUE(nodes.commits(old, "a"));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(seconds(1))));
    const std::string large(nodes.at(2).wal->record_bytes_max() + 1, 'b');
    ASSERT_TRUE(old.append(large));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(seconds(1))));
    EXPECT_EQ(old.committed(), Lsn(1));
    nodes.answers_late(2);
    Log& young = *nodes.must_open(3);
    EXPECT_EQ(young.tail(), Lsn(2));
    EXPECT_TRUE(nodes.commits(young, "c"));
    old.stop(), young.stop();
  }));
  EXPECT_GE(nodes.trace.events["log.repair.started"], 1u);
}

}  // namespace
}  // namespace perdure::log
