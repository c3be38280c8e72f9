#include <gtest/gtest.h>

#include "engine/wal/wal.h"
#include "tests/engine/wal/wal_node.h"

namespace perdure::wal {
namespace {

// Loglet 7 has records 3 to `count`, loglet 8 is sealed, and loglet 9 was dropped. The node has
// restarted since, so it has none of them in memory.
class ScrubbedNode : public WalNode {
 public:
  explicit ScrubbedNode(std::uint64_t records, std::uint64_t seed = 1)
      : WalNode(seed), count(records) {
    start();
    EXPECT_TRUE(run([&] {
      EXPECT_TRUE(write(9, 1, "dropped"));
      EXPECT_TRUE(wal->drop(LogletId(9)));
      EXPECT_TRUE(wal->seal(LogletId(8)));
      for (std::uint64_t offset = 1; offset <= count; ++offset) {
        EXPECT_TRUE(loop->fibers.sleep_until(loop->in(std::chrono::milliseconds(50))));
        EXPECT_TRUE(write(7, offset, content(offset)));
        if (offset == 3) {
          EXPECT_TRUE(wal->trim(LogletId(7), Offset(2)));
        }
      }
    }));
    lose_power();
    start();
  }

  static std::string content(std::uint64_t offset) {
    return "<" + std::to_string(offset) + ">" + std::string(100, 'x');
  }
  void corrupt_record(std::uint64_t offset) {
    for (const std::string& path : disk.paths()) {
      const std::size_t at = disk.bytes(path).find(content(offset));
      if (path.ends_with(".segment") && at != std::string::npos) return disk.flip(path, at + 9);
    }
    FAIL() << "no segment has record " << offset;
  }

  // Verifies every segment, and evacuates the newest that is corrupt.
  Result<void> scrub() {
    found = 0;
    for (const std::uint32_t number : wal->segment_numbers()) {
      const Result<void> verified = wal->verify_segment(number, disk);
      if (!verified && verified.error().code == Code::retry_later)
        continue;  // It is being retired.
      if (!verified && verified.error().code != Code::corrupt) return verified;
      if (!verified) found = number;
    }
    if (found == 0) return {};
    const auto copy = [this](LogletId, Offset offset) -> Result<std::string> {
      ++fetched;
      if (!has_peer) return fail(Code::failed, "no copy");
      return content(offset.raw());
    };
    return wal->evacuate(found, {copy, [](std::uint64_t) -> Result<void> { return {}; }});
  }

  void expect_everything_after_a_restart(std::uint64_t trimmed = 2) {
    lose_power();
    ASSERT_TRUE(try_start()) << error;
    EXPECT_EQ(wal->loglets(),
              (std::vector<LogletState>{{LogletId(7), Offset(trimmed), Offset(count), false},
                                        {LogletId(8), Offset(0), Offset(0), true}}));
    EXPECT_TRUE(run([&] {
      for (std::uint64_t at = trimmed + 1; at <= count; ++at) EXPECT_EQ(read(7, at), content(at));
      EXPECT_TRUE(scrub());
      EXPECT_EQ(found, 0U);
    }));
  }

  const std::uint64_t count;
  bool has_peer = true;
  std::uint32_t found = 0;
  int fetched = 0;
};

// Only padding has no checksum, and recovery does not read it either.
TEST(WalScrubbing, AnyByteThatARestartWouldRefuseIsRepaired) {
  int repaired = 0;
  for (std::uint32_t at = 0; at < 4096; at += 7) {
    SCOPED_TRACE(at);
    ScrubbedNode node(6);
    node.disk.flip(node.only_segment(), at);
    ASSERT_TRUE(node.run([&] { EXPECT_TRUE(node.scrub()); }));
    repaired += node.found != 0 ? 1 : 0;
    node.expect_everything_after_a_restart();
  }
  EXPECT_GT(repaired, 100);
}

TEST(WalScrubbing, FetchesOnlyTheCorruptRecordAndRetiresOlderSegmentsToo) {
  ScrubbedNode node(100);
  node.corrupt_record(40);
  ASSERT_TRUE(node.run([&] { EXPECT_TRUE(node.scrub()); }));
  EXPECT_GT(node.found, 1U);
  EXPECT_EQ(node.fetched, 1);
  EXPECT_GT(node.wal->segment_numbers().front(), node.found);
  node.expect_everything_after_a_restart();
}

TEST(WalScrubbing, ReplacesASegmentThatIsNotInUseYet) {
  ScrubbedNode node(6);
  node.loop->run_for(std::chrono::seconds(1));
  ASSERT_EQ(segment_of(node.wal->head()), 1U);
  node.disk.flip("wal/0/00000002.segment", 12);
  ASSERT_TRUE(node.run([&] { EXPECT_TRUE(node.scrub()); }));
  EXPECT_EQ(node.found, 2U);
  node.expect_everything_after_a_restart();
}

TEST(WalScrubbing, ARecordWithoutACopyKeepsItsSegmentUntilItIsTrimmed) {
  ScrubbedNode node(6);
  node.has_peer = false;
  node.corrupt_record(4);
  ASSERT_TRUE(node.run([&] {
    EXPECT_EQ(node.scrub().error().detail, "no copy");
    EXPECT_EQ(node.read(7, 4), "corrupt!");
    EXPECT_TRUE(node.wal->trim(LogletId(7), Offset(4)));
    EXPECT_TRUE(node.scrub());
  }));
  node.expect_everything_after_a_restart(4);
}

TEST(WalScrubbing, AFailedReadIsNotCorruption) {
  ScrubbedNode node(6);
  node.disk.fail_reads(1);
  ASSERT_TRUE(node.run([&] { EXPECT_EQ(node.scrub().error().code, Code::failed); }));
  EXPECT_EQ(node.found, 0U);
}

TEST(WalScrubbing, ACrashDuringAnEvacuationLosesNothing) {
  for (std::uint64_t effects = 1;; ++effects) {
    SCOPED_TRACE(effects);
    ScrubbedNode node(30, effects);
    const std::uint32_t newest = segment_of(node.wal->head());
    node.disk.crash_at(effects);
    const bool finished = node.run([&] {
      const auto pause = [&](std::uint64_t) {
        return node.wal->wait_durable(node.wal->head().prev());
      };
      EXPECT_TRUE(node.wal->evacuate(newest, {nullptr, pause}) || node.disk.crashed());
    });
    if (finished && !node.disk.crashed()) {
      EXPECT_GT(effects, 30U);
      return;
    }
    node.expect_everything_after_a_restart();
  }
}

// A repair asks which records a node holds, and waits for those that no node reports.
TEST(Scrubbing, ARecordIsHeldWhileItIsMoved) {
  ScrubbedNode node(6);
  std::uint64_t moves = 0;
  const auto check_held = [&](std::uint64_t /*bytes*/) -> Result<void> {
    ++moves;
    const IntervalSet held = node.wal->held(LogletId(7), Offset(1), Offset(6));
    EXPECT_EQ(held.intervals(), (std::vector<IntervalSet::Interval>{{3, 6}}));
    return {};
  };
  EXPECT_TRUE(node.run([&] {
    EXPECT_TRUE(node.wal->evacuate(node.wal->segment_numbers().front(), {.moved = check_held}));
  }));
  EXPECT_GT(moves, 0U);
}

}  // namespace
}  // namespace perdure::wal
