// The oldest segment of a stream: when it may go, and how its loss is noticed.
#include <gtest/gtest.h>

#include "tests/engine/wal/wal_node.h"

namespace perdure::wal {
namespace {

class OldestSegment : public testing::Test {
 protected:
  // Loglet 1 has only some offsets, as on a member of a large nodeset. They are all in segment 1.
  void SetUp() override {
    node.start();
    node.options.must_exist = true;
    ASSERT_TRUE(node.run([&] {
      ASSERT_TRUE(node.write(1, 2, "two") && node.write(1, 5, "five"));
      for (std::uint64_t offset = 1; offset <= 12; ++offset) {
        pause();
        ASSERT_TRUE(node.write(2, offset, std::string(1000, 'x')));
      }
      ASSERT_TRUE(node.wal->trim(LogletId(2), Offset(12)));
      pause();
    }));
  }
  void pause() const {
    ASSERT_TRUE(node.loop->fibers.sleep_until(node.loop->in(std::chrono::milliseconds(50))));
  }

  WalNode node;
  std::string first = "wal/0/00000001.segment";
};

TEST_F(OldestSegment, ItsLossIsNamed) {
  node.lose_power();
  ASSERT_TRUE(node.run([&] { ASSERT_TRUE(node.disk.remove(first)); }));
  EXPECT_FALSE(node.try_start());
  EXPECT_EQ(node.error,
            "corrupt: wal/0: a segment before segment 2 is missing: it has record 5 of loglet 1");
}

TEST_F(OldestSegment, ItsLossIsNamedIfALaterSegmentHasTheLastRecordAgain) {
  ASSERT_TRUE(node.run([&] { ASSERT_TRUE(node.write(1, 5, "again")); }));
  node.lose_power();
  ASSERT_TRUE(node.run([&] { ASSERT_TRUE(node.disk.remove(first)); }));
  EXPECT_FALSE(node.try_start());
  EXPECT_EQ(node.error, "corrupt: wal/0: segment 1 is missing: the log names it as its oldest");
}

TEST(OnlyUsedSegment, ItsLossIsNamedAlthoughAnUnusedOneIsLeft) {
  WalNode node;
  node.start();
  node.options.must_exist = true;
  ASSERT_TRUE(node.run([&] {
    ASSERT_TRUE(node.write(1, 1, "one"));
    ASSERT_TRUE(node.loop->fibers.sleep_until(node.loop->in(std::chrono::seconds(2))));
  }));
  node.lose_power();
  ASSERT_TRUE(node.run([&] { ASSERT_TRUE(node.disk.remove("wal/0/00000001.segment")); }));
  EXPECT_FALSE(node.try_start());
  EXPECT_EQ(node.error,
            "corrupt: wal/0: a segment before segment 2 is missing: only unused ones are left");
}

// After a rollback, the earlier release trims a loglet and retires its segment without a roster.
TEST_F(OldestSegment, IsNotMissedAfterAnEarlierReleaseHasRetiredIt) {
  const Position head = node.wal->head();
  ASSERT_EQ(segment_of(head), 3);
  node.lose_power();
  Sector batch{};
  put_frame(
      batch.bytes,
      {.kind = Kind::trim, .flags = last_of_batch, .loglet = LogletId(1), .offset = Offset(5)}, {});
  put_checks(batch.bytes, seed_at(node.options.stream_id, head));
  ASSERT_TRUE(node.run([&] {
    const auto file = node.disk.open("wal/0/00000003.segment", io::Open::existing);
    ASSERT_TRUE(file && (*file)->write_and_sync(byte_of(head), batch.bytes));
    ASSERT_TRUE(node.disk.remove(first));
  }));
  for (std::uint64_t offset = 6; offset <= 7; ++offset) {
    ASSERT_TRUE(node.try_start()) << node.error;
    ASSERT_TRUE(node.run([&] { ASSERT_TRUE(node.write(1, offset, "later")); }));
    node.lose_power();
  }
}

TEST_F(OldestSegment, IsNotMissedIfItIsRetiredAfterARestart) {
  node.lose_power();
  node.start();
  ASSERT_TRUE(node.run([&] {
    ASSERT_TRUE(node.wal->trim(LogletId(1), Offset(5)));
    pause();
  }));
  ASSERT_NE(node.only_segment(), first);
  node.lose_power();
  EXPECT_TRUE(node.try_start()) << node.error;
}

TEST_F(OldestSegment, IsNotMissedAfterItsLogletWasDroppedAndBegunAgain) {
  ASSERT_TRUE(node.run([&] {
    ASSERT_TRUE(node.wal->drop(LogletId(1)) && node.write(1, 7, "seven"));
    pause();
  }));
  ASSERT_NE(node.only_segment(), first);
  node.lose_power();
  EXPECT_TRUE(node.try_start()) << node.error;
}

TEST_F(OldestSegment, StaysUntilTheRecordsThatReplaceItsOwnAreDurable) {
  ASSERT_TRUE(node.run([&] {
    const Result<Position> trimmed = node.wal->trim(LogletId(1), Offset(2));
    ASSERT_TRUE(trimmed);
    // Several batches lie between the trim and the replacement.
    for (std::uint64_t offset = 13; offset <= 16; ++offset)
      ASSERT_TRUE(node.append(2, offset, std::string(3000, 'x')));
    const Result<Position> replaced = node.append(1, 5, "again");
    ASSERT_TRUE(replaced);
    node.wal->share_disk(true, 0);  // This wakes the housekeeper.
    while (node.wal->durable() <= *replaced) {
      ASSERT_EQ(node.only_segment(), first);
      ASSERT_TRUE(node.wal->wait_durable(node.wal->durable()));
    }
    pause();
    EXPECT_NE(node.only_segment(), first);
  }));
}

TEST(StoppingTheLog, AStopDuringAMoveLeavesNothingUnwritten) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    WalNode node(seed);
    node.start();
    ASSERT_TRUE(node.run([&] {
      ASSERT_TRUE(node.write(1, 1, "survivor"));
      for (std::uint64_t offset = 1; offset <= 100; ++offset) {
        while (!node.write(2, offset, std::string(1500, 'x')))
          (void)node.loop->fibers.sleep_until(node.loop->in(std::chrono::milliseconds(1)));
      }
      ASSERT_TRUE(node.wal->trim(LogletId(2), Offset(100)));
      (void)node.loop->fibers.sleep_until(node.loop->in(std::chrono::microseconds(seed)));
      node.wal->stop();
    }));
    ASSERT_FALSE(node.wal->is_syncing()) << "seed " << seed;
  }
}

}  // namespace
}  // namespace perdure::wal
