// A few frames in old segments must not keep a disk full.
#include <gtest/gtest.h>

#include <string>

#include "tests/engine/wal/wal_node.h"

namespace perdure::wal {
namespace {

using std::chrono::milliseconds;

constexpr std::uint64_t small_disk_bytes = 320 << 10;

// Loglet 2 takes all the space that the log may have. Every segment also has a record of loglet 1.
// Returns the last offsets of both.
std::pair<std::uint64_t, std::uint64_t> fill(WalNode& node, std::uint64_t kept = 0) {
  std::uint64_t last = 0;
  std::uint32_t segment = 0;
  while (!node.wal->is_full() || node.wal->admit(200, Admission::reserved)) {
    if (segment != segment_of(node.wal->head()) &&
        node.append(1, kept + 1, std::string(1000, 'k'), Admission::reserved)) {
      ++kept;
      segment = segment_of(node.wal->head());
    }
    if (node.append(2, last + 1, std::string(200, 'x'), Admission::reserved)) ++last;
    EXPECT_TRUE(node.loop->fibers.sleep_until(node.loop->in(milliseconds(5))));
  }
  return {kept, last};
}

TEST(Survivors, AFullDiskIsFreedAtOnceAfterATrim) {
  WalNode node;
  node.disk.limit(small_disk_bytes);
  node.start();
  node.wal->share_disk(/*is_tight=*/true, /*left_free=*/4 * node.options.first_segment_bytes);
  ASSERT_TRUE(node.run([&] {
    const auto [kept, last] = fill(node);
    ASSERT_TRUE(node.wal->trim(LogletId(2), Offset(last)));
    ASSERT_TRUE(node.loop->fibers.sleep_until(node.loop->in(std::chrono::seconds(3))));
    EXPECT_LT(node.disk.used(), small_disk_bytes / 2);
    for (std::uint64_t offset = 1; offset <= kept; ++offset)
      EXPECT_EQ(node.read(1, offset).size(), 1000U);
  }));
}

TEST(Survivors, AnOldestFileThatIsAllLiveDoesNotKeepTheDiskFull) {
  WalNode node;
  node.disk.limit(small_disk_bytes);
  node.start();
  node.wal->share_disk(/*is_tight=*/true, /*left_free=*/6 * node.options.first_segment_bytes);
  ASSERT_TRUE(node.run([&] {
    std::uint64_t first = 0;
    while (first < 4)
      ASSERT_TRUE(node.append(1, ++first, std::string(1000, 'k'), Admission::reserved));
    const auto [kept, last] = fill(node, first);
    ASSERT_TRUE(node.wal->trim(LogletId(2), Offset(last)));
    ASSERT_TRUE(node.loop->fibers.sleep_until(node.loop->in(std::chrono::seconds(3))));
    EXPECT_LT(node.disk.used(), small_disk_bytes / 2);
    for (std::uint64_t offset = 1; offset <= kept; ++offset)
      EXPECT_EQ(node.read(1, offset).size(), 1000U);
  }));
}

// The oldest file is all live, and so needs a new file that is larger than itself.
void expect_freed_after_trim(WalNode& node, std::uint64_t left_free) {
  node.start();
  node.wal->share_disk(/*is_tight=*/true, left_free);
  ASSERT_TRUE(node.run([&] {
    std::uint64_t first = 0;
    while (first < 5)
      ASSERT_TRUE(node.append(1, ++first, std::string(1000, 'k'), Admission::reserved));
    const auto [kept, last] = fill(node, first);
    ASSERT_TRUE(node.wal->trim(LogletId(2), Offset(last)));
    ASSERT_TRUE(node.loop->fibers.sleep_until(node.loop->in(std::chrono::seconds(3))));
    EXPECT_FALSE(node.wal->is_full());
    EXPECT_LT(node.disk.used(), 2 * small_disk_bytes / 3);
    for (std::uint64_t offset = 1; offset <= kept; ++offset)
      EXPECT_EQ(node.read(1, offset).size(), 1000U);
  }));
}

TEST(Survivors, MayNeedMoreThanHalfOfTheReserve) {
  WalNode node;
  node.disk.limit(small_disk_bytes);
  expect_freed_after_trim(node, /*left_free=*/3 * node.options.first_segment_bytes);
}

TEST(Survivors, DoNotKeepALogAtItsSizeLimit) {
  WalNode node;
  node.options.bytes_max = small_disk_bytes;
  expect_freed_after_trim(node, /*left_free=*/0);
}

TEST(Survivors, MoreOfThemMoveOnceTheNodeRefusesWork) {
  WalNode node;
  node.start();
  node.wal->share_disk(/*is_tight=*/true, /*left_free=*/0);
  ASSERT_TRUE(node.run([&] {
    const auto pause = [&] {
      return node.loop->fibers.sleep_until(node.loop->in(milliseconds(5)));
    };
    constexpr std::uint64_t records = 60;
    for (std::uint64_t offset = 1; offset <= records; ++offset) {
      ASSERT_TRUE(node.append(1, offset, std::string(1000, 'k')));
      ASSERT_TRUE(node.write(2, offset, std::string(1000, 'x')));
      ASSERT_TRUE(pause());
    }
    ASSERT_TRUE(node.wal->trim(LogletId(2), Offset(records)));
    ASSERT_TRUE(node.loop->fibers.sleep_until(node.loop->in(std::chrono::seconds(3))));
    const std::uint64_t before = node.wal->disk_bytes();
    ASSERT_GT(before, 5 * node.wal->live_bytes() / 2);

    node.wal->share_disk(/*is_tight=*/true, /*left_free=*/0, /*is_full=*/true);
    ASSERT_TRUE(node.loop->fibers.sleep_until(node.loop->in(std::chrono::seconds(3))));
    EXPECT_LT(node.wal->disk_bytes(), 3 * before / 4);
    for (std::uint64_t offset = 1; offset <= records; ++offset)
      EXPECT_EQ(node.read(1, offset).size(), 1000U);
  }));
}

}  // namespace
}  // namespace perdure::wal
