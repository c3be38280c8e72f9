// How much the write-ahead log writes, and how much of the disk it holds.
#include <gtest/gtest.h>

#include <algorithm>

#include "engine/wal/wal.h"
#include "tests/engine/wal/wal_node.h"

namespace perdure::wal {
namespace {

constexpr std::uint32_t small_bytes = 128 << 10, whole_bytes = 1 << 20;
constexpr Duration slow_pace = std::chrono::milliseconds(20), fast_pace = {};

class WalSizing : public testing::Test {
 protected:
  WalSizing() {
    node_.start();
    node_.loop->run_for(std::chrono::seconds(1));
  }

  // Appends to loglet 1, and keeps only the last `kept` records of it.
  void write(int count, std::size_t bytes, Duration pause, std::uint64_t kept = UINT32_MAX) {
    ASSERT_TRUE(node_.run([&] {
      for (int i = 0; i < count && !HasFailure(); ++i) {
        write_one(bytes);
        if (last_ > kept) trim(last_ - kept);
        sleep(pause);
      }
    }));
  }
  void write_one(std::size_t bytes) {
    const std::string record(bytes, 'r');
    ++last_;
    Result<void> written = node_.write(1, last_, record);
    for (int tries = 0; tries < 100 && !written; ++tries) {
      ASSERT_EQ(written.error().code, Code::retry_later);
      sleep(std::chrono::milliseconds(1));
      written = node_.write(1, last_, record);
    }
    ASSERT_TRUE(written) << written.error().detail;
  }
  void trim(std::uint64_t last) { ASSERT_TRUE(node_.wal->trim(LogletId(1), Offset(last))); }
  void sleep(Duration time) { ASSERT_TRUE(node_.loop->fibers.sleep_until(node_.loop->in(time))); }
  std::ptrdiff_t files(std::string_view ending, std::size_t bytes) const {
    return std::ranges::count_if(node_.disk.paths(), [&](const std::string& path) {
      return path.ends_with(ending) && node_.disk.bytes(path).size() == bytes;
    });
  }

  WalNode node_{1,
                {.stream_id = 7,
                 .segment_bytes = whole_bytes,
                 .first_segment_bytes = small_bytes,
                 .whole_segments_from_rate = 1 << 20,
                 .physical_sector_bytes = sector_bytes}};  // as small as the segments
  std::uint64_t last_ = 0;
};

TEST_F(WalSizing, AnEmptyStreamHoldsTwoSmallSegments) {
  EXPECT_EQ(node_.disk.used(), 2 * small_bytes);
  EXPECT_EQ(node_.disk.bytes_written(), 4 * segment_head_bytes);  // each head, and its copy
}

TEST(WalSizingByLoglets, ASegmentGrowsWhenTheirListWouldFillIt) {
  constexpr std::uint64_t loglets = 2500;
  WalNode node(1, {.stream_id = 7, .segment_bytes = 64 << 10, .first_segment_bytes = 32 << 10});
  node.start();
  std::uint64_t written = 0;
  ASSERT_TRUE(node.run([&] {
    for (std::uint64_t tries = 0; written < loglets && tries < 2 * loglets; ++tries) {
      if (node.write(written + 1, 1, "record")) ++written;
      ASSERT_TRUE(node.loop->fibers.sleep_until(node.loop->in(std::chrono::milliseconds(1))));
    }
  }));
  EXPECT_EQ(written, loglets);
}

TEST_F(WalSizing, ASlowStreamRecyclesSmallSegments) {
  write(500, 4000, slow_pace, 10);
  EXPECT_GT(node_.trace.events["wal.segment.retired"], 10u);
  EXPECT_LE(node_.disk.files_made(), 4u);
  EXPECT_LE(node_.disk.used(), 4 * small_bytes);
}

TEST_F(WalSizing, AFastStreamGetsWholeSegmentsAndGivesThemBack) {
  write(1000, 4000, fast_pace, 10);
  EXPECT_GE(files(".segment", whole_bytes), 2);
  write(1000, 4000, slow_pace, 10);
  EXPECT_LE(node_.disk.used(), 4 * small_bytes);
}

TEST_F(WalSizing, ABacklogGetsWholeSegments) {
  write(1000, 4000, slow_pace);
  EXPECT_LE(files(".segment", small_bytes), whole_bytes / small_bytes + 3);
}

TEST_F(WalSizing, TheLargestRecordWaitsOnlyForItsSegment) {
  const std::uint32_t largest = node_.wal->record_bytes_max();
  write(1, largest, fast_pace);
  node_.lose_power();
  node_.start();
  ASSERT_TRUE(node_.run([&] { EXPECT_EQ(node_.read(1, 1), std::string(largest, 'r')); }));
}

TEST_F(WalSizing, ATightDiskStillTakesARecordLargerThanASmallSegment) {
  node_.wal->share_disk(/*is_tight=*/true, /*left_free=*/0);
  write(1, 2 * small_bytes, fast_pace);
  ASSERT_TRUE(node_.run([&] { EXPECT_EQ(node_.read(1, 1).size(), 2 * small_bytes); }));
}

TEST_F(WalSizing, LargeRecordsAreWrittenOnce) {
  constexpr std::size_t count = 100, bytes = 64 << 10;
  write(count, bytes, fast_pace);
  EXPECT_LT(node_.disk.bytes_written(), count * bytes * 103 / 100);
}

TEST_F(WalSizing, SmallBatchesShareOneWriteOfZerosInANewFileAndNeedNoneInARecycledOne) {
  const std::uint64_t before = node_.disk.syncs();
  write(100, 100, slow_pace);
  EXPECT_EQ(node_.disk.syncs(), before + 101);

  write(500, 4000, slow_pace, 10);
  const std::uint64_t written = node_.disk.bytes_written();
  write(500, 4000, slow_pace, 10);
  EXPECT_LT(node_.disk.bytes_written() - written, 500 * 4000 * 5 / 4);
}

TEST_F(WalSizing, FilesFreedInBurstsAreReusedAndThenDeleted) {
  const auto burst = [&] {
    write(80, 64 << 10, fast_pace);
    ASSERT_TRUE(node_.run([&] { trim(last_); }));
    node_.loop->run_for(std::chrono::milliseconds(100));
  };
  burst();
  burst();
  const std::uint64_t made = node_.disk.files_made();
  for (int i = 0; i < 4; ++i) burst();
  EXPECT_LE(node_.disk.files_made(), made + 1);
  EXPECT_GE(files(".spare", whole_bytes), 4);
  node_.loop->run_for(2 * node_.options.burst_memory);
  EXPECT_EQ(files(".spare", whole_bytes), 0);
}

TEST_F(WalSizing, ANearlyFullDiskGetsFreedFilesBackAtOnce) {
  write(80, 64 << 10, fast_pace);
  node_.disk.limit(node_.disk.used() + whole_bytes);
  ASSERT_TRUE(node_.run([&] { trim(last_); }));
  node_.loop->run_for(std::chrono::milliseconds(100));
  EXPECT_LE(files(".spare", whole_bytes), 2);
}

TEST_F(WalSizing, TheLogIsFullOnceNoWholeSegmentFitsAndStillTakesWork) {
  node_.disk.limit(node_.disk.used() + whole_bytes);
  write(40, 4000, slow_pace);
  EXPECT_TRUE(node_.wal->is_full());
  EXPECT_TRUE(node_.wal->admit(4000, Admission::ordinary));
}

// The reserves grow with the segment, and once exceeded what the smaller next segment could hold.
TEST_F(WalSizing, ASegmentEndsAfterTheSegmentSizeWasLowered) {
  write(100, 4000, fast_pace, 10);
  node_.lose_power();
  node_.options.segment_bytes = small_bytes;
  node_.start();
  write(1000, 4000, slow_pace, 10);
  EXPECT_EQ(files(".segment", whole_bytes), 0);
}

TEST_F(WalSizing, AnAppendThatWaitsForAHungSegmentCountsAsAWaitingWrite) {
  constexpr std::size_t needs_whole_segment = 2 * small_bytes;
  node_.disk.slow_down(std::chrono::minutes(1));
  EXPECT_FALSE(node_.wal->admit(needs_whole_segment, Admission::ordinary));
  node_.loop->run_for(std::chrono::seconds(1));
  node_.disk.slow_down({});  // Only the call that has begun hangs.
  EXPECT_FALSE(node_.wal->admit(needs_whole_segment, Admission::ordinary));
  node_.loop->run_for(std::chrono::seconds(5));
  EXPECT_GE(node_.wal->write_age(), std::chrono::seconds(5));

  node_.loop->run_for(std::chrono::minutes(1));
  EXPECT_EQ(node_.wal->write_age(), Duration());
  write(1, needs_whole_segment, fast_pace);
}

TEST_F(WalSizing, OneOldRecordDoesNotKeepDeadSegmentsAheadOfLiveOnes) {
  ASSERT_TRUE(node_.run([&] { ASSERT_TRUE(node_.write(2, 1, "old")); }));
  for (int round = 0; round < 20; ++round) {
    write(50, 4000, slow_pace, 150);
    EXPECT_LE(node_.wal->segment_numbers().size(), 10u);
  }
  node_.lose_power();
  node_.start();
  ASSERT_TRUE(node_.run([&] { EXPECT_EQ(node_.read(2, 1), "old"); }));
}

}  // namespace
}  // namespace perdure::wal
