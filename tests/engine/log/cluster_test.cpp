// Logs over several nodes: journeys that no value can show alone.
#include <gtest/gtest.h>

#include "tests/engine/log/log_nodes.h"

namespace perdure::log {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(Cluster, RecordsAreReadOnEveryNode) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    for (const char* record : {"a", "b", "c"}) ASSERT_TRUE(nodes.commits(log, record));
    for (std::uint64_t n = 1; n <= 3; ++n) {
      const auto reader = nodes.reader(n);
      EXPECT_EQ(nodes.read_up_to(*reader, Lsn(3)), "a b c ");
      reader->stop();
    }
    ASSERT_TRUE(log.append("d"));
    const auto reader = nodes.reader(3, Lsn(4));
    EXPECT_EQ(nodes.read_up_to(*reader, Lsn(4)), "d ");  // it was told, it did not poll
    reader->stop();
    log.check_invariants();
    log.stop();
  }));
  EXPECT_EQ(nodes.trace.counts["log.rewinds"], 0u);
}

// A leader reads his own log again, and would stand before the same frame for ever.
TEST(Cluster, WhatHasRottenHereIsReadElsewhere) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(nodes.commits(log, "the first"));
    for (int n = 0; n < 80; ++n) ASSERT_TRUE(nodes.commits(log, std::string(1000, 'x')));
    tests::CrashDisk& disk = nodes.at(1).disk;
    bool flipped = false;
    for (const std::string& path : disk.paths()) {
      const std::size_t at = disk.bytes(path).find("the first");
      if (at == std::string::npos) continue;
      disk.flip(path, at);
      flipped = true;
    }
    ASSERT_TRUE(flipped);
    const Loglet loglet = log.chain().loglets.back();
    const auto here = nodes.at(1).wal->read(loglet.id, Offset(1), Offset(1), 1);
    ASSERT_FALSE(here);
    ASSERT_EQ(here.error().code, Code::corrupt);
    const auto records = log.read(Lsn(1), 1);
    ASSERT_TRUE(records) << records.error().detail;
    EXPECT_EQ(records->front().second, "the first");
    log.stop();
  }));
}

TEST(Cluster, AnotherTakesOverAndTheOldWriterIsTold) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& old = *nodes.must_open(1);
    ASSERT_TRUE(nodes.commits(old, "a"));
    Log& young = *nodes.must_open(2);
    EXPECT_EQ(young.tail(), Lsn(2));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(milliseconds(50))));
    ASSERT_TRUE(old.ended().has_value());
    EXPECT_EQ(old.ended()->code, Code::fenced);
    EXPECT_FALSE(old.append("lost"));
    ASSERT_TRUE(nodes.commits(young, "b"));
    const auto reader = nodes.reader(3);
    EXPECT_EQ(nodes.read_up_to(*reader, Lsn(2)), "a b ");
    reader->stop();
    old.stop(), young.stop();
  }));
}

// What the writer holds alone may have been acknowledged, for all the others know.
TEST(Cluster, ARecordOnOneDiskIsRepairedBeforeItsLogletEnds) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& old = *nodes.must_open(1);
    ASSERT_TRUE(nodes.commits(old, "a"));
    nodes.drop = [](NodeId from, NodeId, std::string_view) { return from == NodeId(1); };
    ASSERT_TRUE(old.append("b"));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(milliseconds(20))));
    EXPECT_EQ(old.committed(), Lsn(1));
    EXPECT_EQ(nodes.held(1), "1..2");
    nodes.answers_late(2);
    Log& young = *nodes.must_open(3);
    EXPECT_EQ(young.tail(), Lsn(3));  // "b" is not lost: its writer may be told that it is safe
    const auto reader = nodes.reader(2);
    EXPECT_EQ(nodes.read_up_to(*reader, Lsn(2)), "a b ");
    reader->stop();
    old.stop(), young.stop();
  }));
  EXPECT_GE(nodes.trace.events["log.repair.started"], 1u);
}

// The last record is on its writer's disk only.  Another node opens the log, and is answered by
// the writer and one more.  So long after the repair has begun one of them falls silent, and the
// third is back.
struct Reopened {
  Lsn tail;
  Duration took;
};
Reopened reopened_while_one_falls_silent(std::size_t who, Duration after) {
  LogNodes nodes(4);
  Reopened reopened;
  const auto sleep = [&](Duration span) {
    return nodes.loop.fibers.sleep_until(nodes.loop.in(span)).has_value();
  };
  nodes.start();
  EXPECT_TRUE(nodes.run([&] {
    Log& old = *nodes.must_open(1);
    EXPECT_TRUE(nodes.commits(old, "a"));
    const std::vector<Member> nodeset = old.chain().loglets.back().nodeset;
    std::uint64_t outside = 1 + 2 + 3 + 4;
    for (const Member& member : nodeset) outside -= member.node.raw();
    nodes.drop = [](NodeId from, NodeId, std::string_view) { return from == NodeId(1); };
    EXPECT_TRUE(old.append("on one disk"));
    EXPECT_TRUE(sleep(milliseconds(20)));
    nodes.isolate(nodeset.at(2).node.raw());
    io::Group group(nodes.loop.fibers);
    group.start("falls silent", [&] {
      while (nodes.trace.events["log.repair.started"] == 0) {
        if (!sleep(nodes.one_way / 10)) return;
      }
      if (!sleep(after)) return;
      nodes.isolate(nodeset.at(2).node.raw(), false);
      nodes.isolate(nodeset.at(who).node.raw());
    });
    const Instant begun = nodes.loop.clock.steady();
    Log& young = *nodes.must_open(outside);
    reopened = {.tail = young.tail(), .took = nodes.loop.clock.steady() - begun};
    group.stop();
    old.stop(), young.stop();
  }));
  return reopened;
}

TEST(Cluster, WhoIsGoneBeforeHeSaysWhatHeHoldsHoldsNobodyUp) {
  const Reopened reopened = reopened_while_one_falls_silent(0, milliseconds(0));
  EXPECT_EQ(reopened.tail, Lsn(2));
  EXPECT_LT(reopened.took, seconds(1));
}

TEST(Cluster, WhoIsGoneBeforeHeIsGivenACopyHoldsNobodyUp) {
  const Reopened reopened = reopened_while_one_falls_silent(1, std::chrono::microseconds(1500));
  EXPECT_EQ(reopened.tail, Lsn(3));
  EXPECT_LT(reopened.took, seconds(5));
}

TEST(Cluster, WhoIsSilentDoesNotUseUpTheTimeOfOthers) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(nodes.commits(log, "a"));
    const Loglet loglet = log.chain().loglets.back();
    const std::uint64_t third = loglet.nodeset.at(2).node.raw();
    nodes.isolate(1);
    const Reach reach{.self = NodeId(third),
                      .here = nodes.at(third).store.get(),
                      .servers = &nodes.at(third),
                      .fibers = nodes.loop.fibers};
    const auto found =
        reach.fetch(loglet.nodeset,
                    {.loglet = loglet.id, .first = Offset(1), .last = Offset(1), .bytes_max = 100},
                    nodes.loop.in(seconds(2)));
    ASSERT_TRUE(found) << found.error().detail;
    EXPECT_EQ(found->records, std::vector<std::string>{"a"});
    log.stop();
  }));
}

// Whoever took over from a silent leader asked that one first for the end of its log.
TEST(Cluster, WhoIsMissedIsAskedLast) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(nodes.commits(log, "a"));
    const Loglet loglet = log.chain().loglets.back();
    const std::uint64_t third = loglet.nodeset.at(2).node.raw();
    nodes.isolate(1);
    for (Candidate& each : nodes.members) each.alive = each.member.node != NodeId(1);
    const Reach reach{.self = NodeId(third),
                      .here = nodes.at(third).store.get(),
                      .servers = &nodes.at(third),
                      .fibers = nodes.loop.fibers};
    const Instant soon = nodes.loop.in(milliseconds(100));
    const auto found =
        reach.fetch(loglet.nodeset,
                    {.loglet = loglet.id, .first = Offset(1), .last = Offset(1), .bytes_max = 100},
                    nodes.loop.in(seconds(5)));
    ASSERT_TRUE(found) << found.error().detail;
    EXPECT_LT(nodes.loop.fibers.now(), soon);
    log.stop();
  }));
}

TEST(Cluster, ALostFrameIsSentAgain) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(nodes.commits(log, "a"));
    int lose = 1;
    nodes.drop = [&](NodeId from, NodeId, std::string_view) {
      return from == NodeId(1) && lose-- > 0;
    };
    ASSERT_TRUE(log.append("b"));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(milliseconds(2))));
    ASSERT_TRUE(log.append("c"));  // this one arrives, and does not fit
    ASSERT_TRUE(log.wait_committed(Lsn(3), nodes.loop.in(milliseconds(60))));
    log.stop();
  }));
  EXPECT_GE(nodes.trace.counts["log.rewinds"], 1u);
}

TEST(Cluster, ANodeThatTheQuorumNeedsIsSoonTriedAgain) {
  LogNodes nodes(3);
  nodes.replication = {.copies = 3};
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    for (int failure = 0; failure < 5; ++failure) nodes.at(1).server->lost(NodeId(3));
    EXPECT_TRUE(nodes.commits(log, "a", milliseconds(600)));
    log.stop();
  }));
}

// A process accepts connections a moment before its log server runs.
TEST(Cluster, ANodeThatReturnsAndMissesTheFirstFrameSoonGetsItAgain) {
  LogNodes nodes(2);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    nodes.isolate(2);
    ASSERT_TRUE(log.append("a"));
    for (int failure = 0; failure < 5; ++failure) nodes.at(1).server->lost(NodeId(2));
    nodes.at(1).server->found(NodeId(2));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(milliseconds(20))));
    nodes.isolate(2, false);
    EXPECT_TRUE(log.wait_committed(Lsn(1), nodes.loop.in(milliseconds(600))));
    log.stop();
  }));
}

TEST(Cluster, ASpareTakesTheSilentOnesPlace) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    const NodeId second = log.chain().loglets.back().nodeset.at(1).node;
    nodes.isolate(second.raw());
    ASSERT_TRUE(nodes.commits(log, "a", milliseconds(400)));
    log.stop();
  }));
  EXPECT_EQ(nodes.trace.counts["log.hedges"], 1u);
}

TEST(Cluster, ASpareReplacesANodeThatFallsSilentBetweenTwoRecords) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    const NodeId second = log.chain().loglets.back().nodeset.at(1).node;
    ASSERT_TRUE(log.append("a"));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(nodes.one_way / 2)));
    nodes.drop = [second](NodeId /*from*/, NodeId to, std::string_view /*frame*/) {
      return to == second;
    };
    EXPECT_TRUE(nodes.commits(log, "b", milliseconds(200)));
    log.stop();
  }));
  EXPECT_EQ(nodes.trace.counts["log.rewinds"], 0U);
}

TEST(Cluster, ASpareWhoseConnectionIsLostIsNotChosen) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    const std::vector<Member> nodeset = log.chain().loglets.back().nodeset;
    nodes.at(1).server->lost(nodeset.at(2).node);
    nodes.isolate(nodeset.at(1).node.raw());
    EXPECT_FALSE(nodes.commits(log, "a", milliseconds(300)));
    EXPECT_EQ(nodes.trace.counts["log.hedges"], 0U);
    EXPECT_TRUE(log.wait_committed(Lsn(1), nodes.loop.in(seconds(2))));  // once it is tried again
    log.stop();
  }));
}

// A link that is down refuses at once; that is no reason to wait for it longer.
TEST(Cluster, ASpareTakesThePlaceOfOneWhoseLinkIsDown) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    nodes.no_way.insert(log.chain().loglets.back().nodeset.at(1).node);
    ASSERT_TRUE(nodes.commits(log, "a", milliseconds(400)));
    log.stop();
  }));
}

TEST(Cluster, WithoutAQuorumTheLogEndsAndIsOpenedAmongThoseWhoAreHere) {
  LogNodes nodes(5);
  nodes.replication = {.copies = 3};
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1, {.nodeset_size = 4, .stall_timeout = seconds(2)});
    ASSERT_TRUE(nodes.commits(log, "a", seconds(1)));
    // Of four or five nodes two go: three answer to a seal.
    const auto nodeset = log.chain().loglets.back().nodeset;
    for (std::size_t i = 3; i < nodeset.size(); ++i) {
      nodes.isolate(nodeset[i].node.raw());
      nodes.members[nodeset[i].node.raw() - 1].alive = false;
    }
    ASSERT_TRUE(nodes.commits(log, "b"));
    nodes.isolate(nodeset[2].node.raw());
    ASSERT_TRUE(log.append("c"));
    const auto stalled = log.wait_committed(Lsn(3), nodes.loop.in(seconds(20)));
    ASSERT_FALSE(stalled);
    EXPECT_EQ(stalled.error().code, Code::failed);
    log.stop();
    nodes.isolate(nodeset[2].node.raw(), false);
    Log& again = *nodes.must_open(1);
    EXPECT_GE(again.tail(), Lsn(3));
    ASSERT_TRUE(again.append("d"));
    ASSERT_TRUE(again.wait_committed(again.tail().prev(), nodes.loop.in(seconds(5))));
    again.stop();
  }));
}

// The writer of a loglet that was replaced because it was empty sleeps through that.
TEST(Cluster, AReplacedLogletsWriterFindsNobody) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& asleep = *nodes.must_open(1);
    nodes.chains.deaf = true;
    nodes.isolate(1);
    Log& young = *nodes.must_open(2);
    EXPECT_EQ(young.chain().loglets.size(), 1u);
    ASSERT_TRUE(nodes.commits(young, "a"));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(seconds(5))));
    const LogletId replaced = asleep.chain().loglets.back().id;
    EXPECT_FALSE(nodes.at(2).wal->find(replaced).has_value());  // seal and all
    EXPECT_FALSE(nodes.at(3).wal->find(replaced).has_value());
    nodes.isolate(1, false);
    ASSERT_TRUE(asleep.append("never"));
    EXPECT_FALSE(asleep.wait_committed(Lsn(1), nodes.loop.in(seconds(5))));
    EXPECT_EQ(asleep.ended()->code, Code::fenced);
    nodes.chains.deaf = false;
    asleep.stop(), young.stop();
  }));
}

// Somebody with an old chain repairs a loglet that was replaced, and dropped here; then this
// node starts again, and the writer that slept through all of it wakes up.
TEST(Cluster, WhatIsRepairedAfterItsEndStaysSealed) {
  LogNodes nodes(1);
  nodes.start();
  const LogletId dropped(3), later(4);
  const std::string_view record = "r";
  ASSERT_TRUE(nodes.run([&] {
    LogletStore& store = *nodes.at(1).store;
    ASSERT_TRUE(store.seal(dropped, nodes.loop.in(seconds(1))));
    ASSERT_TRUE(store.drop(dropped, later));
    const Offer repair{.writer = {NodeId(2), Incarnation(1)},
                       .first = Offset(1),
                       .last = Offset(1),
                       .committed = Offset(0),
                       .repair = true};
    const auto taken = store.offer(dropped, repair, {&record, 1});
    ASSERT_TRUE(taken && taken->verdict == Verdict::take);
    ASSERT_TRUE(nodes.at(1).wal->wait_durable(taken->at, nodes.loop.in(seconds(1))));
  }));
  nodes.close_disk(nodes.at(1));
  nodes.open_disk(nodes.at(1), false);
  ASSERT_TRUE(nodes.run([&] {
    const Offer append{.writer = {NodeId(3), Incarnation(1)},
                       .first = Offset(2),
                       .last = Offset(2),
                       .committed = Offset(1)};
    const auto taken = nodes.at(1).store->offer(dropped, append, {&record, 1});
    ASSERT_TRUE(taken);
    EXPECT_EQ(taken->verdict, Verdict::sealed);
  }));
}

// A trim can overtake a repair. The server then needs only the records after its trim point.
TEST(Cluster, ARepairSkipsTrimmedRecords) {
  LogNodes nodes(1);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    const LogletId loglet(3);
    LogletStore& store = *nodes.at(1).store;
    const auto repair = [&](std::vector<std::string> records) {
      const RepairAsk request{.loglet = loglet,
                              .first = Offset(1),
                              .committed = Offset(2),
                              .records = std::move(records)};
      return answer_question(store, nodes.loop.fibers, wire::encode(Question{.what = request}));
    };
    ASSERT_TRUE(store.seal(loglet, nodes.loop.in(seconds(1))));
    ASSERT_TRUE(repair({"a", "b"}));
    ASSERT_TRUE(store.trim(loglet, Offset(2)));

    const auto repaired = repair({"a", "b", "c"});
    ASSERT_TRUE(repaired) << repaired.error().detail;
    const IntervalSet held = store.wal().held(loglet, Offset(1), Offset(3));
    EXPECT_FALSE(held.contains(2));
    EXPECT_TRUE(held.contains(3));
  }));
}

TEST(Cluster, ATrimReachesAllAndReadersMeetTheGap) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& old = *nodes.must_open(1);
    for (int i = 1; i <= 4; ++i) ASSERT_TRUE(nodes.commits(old, "r" + std::to_string(i)));
    const LogletId first = old.chain().loglets.back().id;
    // A reader that is parked in the middle of what goes (restate #5049).
    const auto parked = nodes.reader(3, Lsn(1), {.ahead_bytes = 1, .read_bytes = 1});
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(milliseconds(100))));
    Log& log = *nodes.must_open(2);
    ASSERT_TRUE(nodes.commits(log, "r5"));
    ASSERT_TRUE(log.trim(Lsn(4)));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(seconds(1))));
    EXPECT_EQ(log.chain().loglets.size(), 1u);
    for (std::uint64_t n = 1; n <= 3; ++n) EXPECT_FALSE(nodes.at(n).wal->find(first)) << n;
    EXPECT_EQ(nodes.read_up_to(*parked, Lsn(5)), "r1 | gap 4 | r5 ");
    parked->stop();
    const auto late = nodes.reader(1);
    EXPECT_EQ(nodes.read_up_to(*late, Lsn(5)), "| gap 4 | r5 ");
    late->stop();
    old.stop(), log.stop();
  }));
}

// Another reads the new chain and seals before the one who made it knows that he did.  Found
// by log_cluster, seed 2.
TEST(Cluster, ALogletThatIsSealedBeforeItsLogIsOpenTakesNothing) {
  LogNodes nodes(1);
  nodes.replication = {.copies = 1};
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    nodes.chains.swapped = [&] {
      const LogletId last = nodes.chains.chains[PartitionId(0)].chain.loglets.back().id;
      ASSERT_TRUE(nodes.at(1).store->begin_seal(last));
    };
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(log.ended().has_value());
    EXPECT_EQ(log.append("into a sealed loglet").error().code, Code::fenced);
    log.stop();
  }));
}

// The same, and the one who replaced it has it dropped, before that.  Seed 9.
TEST(Cluster, ALogletThatIsReplacedBeforeItsLogIsOpenTakesNothing) {
  LogNodes nodes(1);
  nodes.replication = {.copies = 1};
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    nodes.chains.swapped = [&] {
      const LogletId last = nodes.chains.chains[PartitionId(0)].chain.loglets.back().id;
      ASSERT_TRUE(nodes.at(1).store->begin_seal(last));
      ASSERT_TRUE(nodes.at(1).store->drop(last, LogletId(last.raw() + 1)));
    };
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(log.ended().has_value());
    log.stop();
  }));
}

// Who takes a loglet for empty, and loses to somebody who found its record, forgets what he
// meant to replace: the chain names it.  Found by log_cluster, seed 3497.
TEST(Cluster, AProposalThatLostReplacesNothing) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& first = *nodes.must_open(1);
    nodes.isolate(1);
    ASSERT_TRUE(first.append("a"));  // on its own disk only
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(milliseconds(20))));
    nodes.chains.swapping = [&] {  // node 3 is about to say that the log is empty
      nodes.isolate(1, false);
      nodes.isolate(3);
      Log& second = *nodes.must_open(2);
      ASSERT_EQ(second.tail(), Lsn(2));
      ASSERT_TRUE(nodes.commits(second, "b"));
      nodes.isolate(3, false);
    };
    Log& third = *nodes.must_open(3);
    EXPECT_EQ(third.tail(), Lsn(3));
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(seconds(3))));
    const auto reader = nodes.reader(3);
    EXPECT_EQ(nodes.read_up_to(*reader, Lsn(2)), "a b ");
    reader->stop();
    for (const auto& log : nodes.logs) log->stop();
  }));
}

TEST(Cluster, ADrainedLogLeavesNothingUnknown) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    for (int i = 0; i < 10; ++i) ASSERT_TRUE(log.append("r"));
    ASSERT_TRUE(log.drain(nodes.loop.in(seconds(1))));
    EXPECT_EQ(log.committed(), Lsn(10));
    EXPECT_EQ(log.append("no more").error().code, Code::retry_later);
    log.stop();
    Log& again = *nodes.must_open(1);
    EXPECT_EQ(again.tail(), Lsn(11));
    again.stop();
  }));
}

// A node that stops while the others are away does not wait for them.
TEST(Cluster, WhoOpensALogMayBeCalledOff) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& old = *nodes.must_open(1);
    ASSERT_TRUE(nodes.commits(old, "a"));
    old.stop();
    nodes.isolate(3);
    std::optional<Code> came_of_it;
    io::Group opening(nodes.loop.fibers);
    opening.start("open", [&] {
      const auto opened = nodes.open(3);
      came_of_it = opened ? Code::failed : opened.error().code;
    });
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(milliseconds(100))));
    EXPECT_FALSE(came_of_it);
    const Instant called_off = nodes.loop.in(milliseconds(0));
    opening.stop();
    EXPECT_EQ(came_of_it, Code::cancelled);
    EXPECT_LT(nodes.loop.in(milliseconds(0))-called_off, milliseconds(100));
  }));
}

}  // namespace
}  // namespace perdure::log
