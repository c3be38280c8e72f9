// Readers of a log that lies on several nodes.
#include <gtest/gtest.h>

#include "tests/engine/log/log_nodes.h"

namespace perdure::log {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Sealed by somebody who then died: a reader does not wait for ever at the border
// (restate #5033).
TEST(Reader, AReaderEndsALogletThatNobodyExtends) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(nodes.commits(log, "a"));
    const Loglet loglet = log.chain().loglets.back();
    const auto reader = nodes.reader(2, Lsn(1), {.seal_patience = seconds(2)});
    EXPECT_EQ(nodes.read_up_to(*reader, Lsn(1)), "a ");
    for (std::uint64_t n = 1; n <= 2; ++n) {
      ASSERT_TRUE(nodes.at(n).store->seal(loglet.id, nodes.loop.in(seconds(1))));
    }
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(seconds(30))));
    EXPECT_EQ(nodes.chains.chains[PartitionId(0)].chain.sealed_tail, Lsn(2));
    Log& young = *nodes.must_open(3);
    ASSERT_TRUE(young.append("b"));
    EXPECT_EQ(nodes.read_up_to(*reader, Lsn(2)), "b ");
    reader->stop();
    log.stop(), young.stop();
  }));
}

TEST(Reader, ALongPollOfTheOldWriterDoesNotDelayTheNextLoglet) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& old = *nodes.must_open(1);
    ASSERT_TRUE(nodes.commits(old, "a"));
    const auto reader = nodes.reader(3);
    EXPECT_EQ(nodes.read_up_to(*reader, Lsn(1)), "a ");
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(seconds(1))));
    nodes.isolate(1);
    Log& young = *nodes.must_open(2);
    ASSERT_TRUE(nodes.commits(young, "b"));
    const Instant committed = nodes.loop.fibers.now();
    EXPECT_EQ(nodes.read_up_to(*reader, Lsn(2)), "b ");
    EXPECT_LT(nodes.loop.fibers.now() - committed, milliseconds(500));
    reader->stop();
    old.stop(), young.stop();
  }));
}

TEST(Reader, OnlyAWriterWithoutACopyKnowsWhatIsCommitted) {
  LogNodes nodes(4);
  nodes.members.erase(nodes.members.begin());  // Node 1 has no log role.
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    const auto early = nodes.reader(2);
    ASSERT_TRUE(nodes.commits(log, "a"));
    EXPECT_EQ(nodes.read_up_to(*early, Lsn(1)), "a ");

    ASSERT_TRUE(nodes.commits(log, "b"));
    nodes.drop = [](NodeId, NodeId, std::string_view) { return true; };  // the new commit point
    const auto late = nodes.reader(3);
    EXPECT_EQ(nodes.read_up_to(*late, Lsn(2)), "a b ");
    EXPECT_EQ(nodes.read_up_to(*early, Lsn(2)), "b ");
    early->stop(), late->stop();
    log.stop();
  }));
}

// A reader hears that a loglet is sealed and, in the same turn, of the one that follows it.
TEST(Reader, AReaderEndsNoLogletThatFollowsASealedOne) {
  struct SealedWriter final : Servers {
    explicit SealedWriter(io::Fibers& all) : fibers(all), first_is_sealed(all) {}
    Result<std::string> ask(NodeId, PartitionId, std::string_view bytes, Instant by) override {
      TRY(question, wire::decode<Question>(bytes));
      if (std::holds_alternative<SealAsk>(question.what)) ++seals;
      const auto* const tail = std::get_if<TailAsk>(&question.what);
      if (tail != nullptr && tail->loglet == LogletId(1)) {
        TRY_VOID(first_is_sealed.wait(by));
        return wire::encode(TailReply{.last = Offset(1), .sealed = true});
      }
      TRY_VOID(fibers.sleep_until(by));
      return fail(Code::timed_out, "no news");
    }
    Result<void> tell(NodeId, PartitionId, std::string) override { return {}; }
    std::vector<Candidate> members() const override { return {}; }

    io::Fibers& fibers;
    io::Event first_is_sealed;
    int seals = 0;
  };
  const auto loglet = [](std::uint64_t id) {
    return Loglet{.id = LogletId(id),
                  .base = Lsn(id),
                  .nodeset = {{NodeId(2), {}, {}}},
                  .replication = {},
                  .sequencer = NodeId(2)};
  };
  host::ManualLoop loop;
  tests::SilentTrace trace;
  SealedWriter writer(loop.fibers);
  SharedChains chains(loop.fibers);
  Chain chain{.loglets = {loglet(1)}, .trim_point = {}, .sealed_tail = {}};
  chains.chains[PartitionId(0)] = {.version = 1, .chain = chain};
  ASSERT_TRUE(loop.run([&] {
    Reader reader({.partition = PartitionId(0),
                   .self = NodeId(1),
                   .here = nullptr,
                   .servers = &writer,
                   .chains = chains,
                   .fibers = loop.fibers,
                   .trace = trace},
                  {}, Lsn(2));
    reader.start();
    EXPECT_TRUE(loop.fibers.sleep_until(loop.in(milliseconds(100))));
    writer.first_is_sealed.notify_all();
    chain.loglets.push_back(loglet(2));
    EXPECT_TRUE(chains.swap(
        {{.partition = PartitionId(0), .expected_version = 1, .chain = std::move(chain)}}));
    EXPECT_TRUE(loop.fibers.sleep_until(loop.in(seconds(10))));
    reader.stop();
  }));
  EXPECT_EQ(writer.seals, 0);
}

// One copy is enough to be read elsewhere.  Found by log_cluster, seed 29.
TEST(Reader, ALogOfOneCopyIsReadOnOtherNodes) {
  LogNodes nodes(2);
  nodes.replication = {.copies = 1};
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    const auto reader = nodes.reader(2);
    ASSERT_TRUE(log.append("a"));
    EXPECT_EQ(nodes.read_up_to(*reader, Lsn(1)), "a ");
    reader->stop();
    log.stop();
  }));
}

// What its own copy knows others may never hear: news that were lost are not told again until
// there are more.
TEST(Reader, AReaderBesideAQuietWriterHearsOfHisLastRecord) {
  LogNodes nodes(3);
  nodes.replication = {.copies = 1};
  nodes.start();
  nodes.drop = [](NodeId, NodeId, std::string_view) { return true; };
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1, {.nodeset_size = 3});
    const auto reader = nodes.reader(1);
    ASSERT_TRUE(nodes.loop.fibers.sleep_until(nodes.loop.in(seconds(1))));
    ASSERT_TRUE(nodes.commits(log, "last"));
    EXPECT_EQ(nodes.read_up_to(*reader, Lsn(1)), "last ");
    reader->stop();
    log.stop();
  }));
}

// Such a node answers every question for the tail at once.  Found by log_cluster, seed 1.
TEST(Reader, AReaderBesideABrokenDiskDoesNotSpin) {
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(nodes.commits(log, "a"));
    nodes.at(1).disk.fail_syncs(100);
    EXPECT_TRUE(log.append("in doubt"));
    EXPECT_FALSE(log.wait_committed(Lsn(2), nodes.loop.in(seconds(5))));
    const auto reader = nodes.reader(1);
    EXPECT_EQ(nodes.read_up_to(*reader, Lsn(1)), "a ");
    EXPECT_FALSE(reader->next(nodes.loop.in(seconds(1))));
    reader->stop();
    log.stop();
  }));
}

}  // namespace
}  // namespace perdure::log
