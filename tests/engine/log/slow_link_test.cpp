// A record that takes longer to transfer than any small request may.
#include <gtest/gtest.h>

#include <string>

#include "tests/engine/log/log_nodes.h"

namespace perdure::log {
namespace {

constexpr Duration slow_transfer = std::chrono::seconds(3);

std::string large_record() {
  std::string record(LogNodes::large_bytes, 'x');
  return record;
}

TEST(SlowLink, AReaderWithoutACopyGetsALargeRecord) {
  LogNodes nodes(4);
  nodes.members.pop_back();  // Node 4 has no log role.
  nodes.large_transfer_time = slow_transfer;
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    ASSERT_TRUE(nodes.commits(log, large_record()));
    const auto reader = nodes.reader(4);
    EXPECT_EQ(nodes.read_up_to(*reader, Lsn(1)).size(), LogNodes::large_bytes + 1);
    reader->stop();
    log.stop();
  }));
}

TEST(SlowLink, ASuccessorRepairsAndReadsALargeRecord) {
  LogNodes nodes(4);
  nodes.members.pop_back();
  nodes.large_transfer_time = slow_transfer;
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& first = *nodes.must_open(1);
    ASSERT_TRUE(nodes.commits(first, large_record()));
    nodes.isolate(1);  // before the other copy hears that the record is committed
    nodes.members.front().alive = false;
    Log* const second = nodes.must_open(4);
    first.stop();
    ASSERT_NE(second, nullptr);
    const auto records = second->read(Lsn(1), 1);
    second->stop();
    ASSERT_TRUE(records) << records.error().detail;
    EXPECT_EQ(records->size(), 1U);
  }));
}

// Node 1 has the only copy of the last record. It is the first to seal, and the last to say what it
// holds, so each attempt needs an answer that the first one did not wait for.
TEST(SlowLink, ARepairWaitsLongerEachTimeForTheOnlyCopy) {
  using std::chrono::milliseconds;
  LogNodes nodes(3);
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& first = *nodes.must_open(1);
    nodes.drop = [](NodeId from, NodeId /*to*/, std::string_view /*frame*/) {
      return from == NodeId(1);
    };
    EXPECT_FALSE(nodes.commits(first, "a", milliseconds(20)));
    nodes.takes = [](NodeId to, const Question& question) {
      if (std::holds_alternative<DigestAsk>(question.what))
        return milliseconds(to == NodeId(1) ? 500 : 0);
      return milliseconds(to == NodeId(2) && std::holds_alternative<SealAsk>(question.what) ? 50
                                                                                            : 0);
    };
    Log* const second = nodes.must_open(3);
    first.stop();
    ASSERT_NE(second, nullptr);
    EXPECT_EQ(second->tail(), Lsn(2));
    second->stop();
  }));
}

// Node 1 has the only copy of the last record. Each of the others in turn says at once what it
// holds, but its disk hangs.
TEST(SlowLink, ARepairPassesOverANodeWhoseDiskHangs) {
  using std::chrono::milliseconds;
  for (const NodeId hung : {NodeId(2), NodeId(3)}) {
    LogNodes nodes(4);
    nodes.members.pop_back();
    nodes.start();
    ASSERT_TRUE(nodes.run([&] {
      Log& first = *nodes.must_open(1);
      nodes.drop = [](NodeId from, NodeId /*to*/, std::string_view /*frame*/) {
        return from == NodeId(1);
      };
      EXPECT_FALSE(nodes.commits(first, "a", milliseconds(20)));
      nodes.takes = [hung](NodeId to, const Question& question) -> Duration {
        if (to != hung) return milliseconds(to == NodeId(1) ? 0 : 20);
        return std::chrono::hours(std::holds_alternative<DigestAsk>(question.what) ? 0 : 1);
      };
      Log* const second = nodes.must_open(4);
      first.stop();
      ASSERT_NE(second, nullptr);
      EXPECT_EQ(second->tail(), Lsn(2));
      second->stop();
    }));
  }
}

TEST(BusyCopy, GetsTheRecordsThatItRefusedSoonAfterItHasSyncedTheOthers) {
  LogNodes nodes(3);
  nodes.members.erase(nodes.members.begin());  // The writer has no copy.
  nodes.wal_options.unsynced_bytes_max = 4 << 10;
  nodes.start();
  ASSERT_TRUE(nodes.run([&] {
    Log& log = *nodes.must_open(1);
    for (int i = 0; i < 8; ++i) ASSERT_TRUE(log.append(std::string(2500, 'x')));
    EXPECT_TRUE(nodes.commits(log, "last", std::chrono::seconds(1)));
    log.stop();
  }));
}

}  // namespace
}  // namespace perdure::log
