// The speed of a leader's sweep of expired invocations.
#include <gtest/gtest.h>

#include <algorithm>

#include "engine/processor/sweep_pace.h"
#include "tests/engine/processor/partition_node.h"

namespace perdure::processor::expiry_test {
namespace {

using namespace std::chrono_literals;
using tests::PartitionNode;

Duration time_of_sweep(std::uint64_t expected, std::uint64_t rows, bool are_purged = true) {
  SweepPace pace(expected);
  Duration time = {};
  while (rows > 0) {
    const std::size_t size = std::min({rows, pace.batch_rows(), Bounds().purged});
    time += pace.after_batch(size, are_purged ? size : 0);
    rows -= size;
  }
  return time;
}

TEST(SweepPace, ABusyHourIsSpreadOverMostOfTheNext) {
  for (const std::uint64_t rows : {200'000U, 3'000'000U, 100'000'000U}) {
    EXPECT_GT(time_of_sweep(rows, rows), 44min) << rows;
    EXPECT_LE(time_of_sweep(rows, rows), 45min) << rows;
  }
  EXPECT_EQ(time_of_sweep(100, 100), 2s);
}

TEST(SweepPace, KeepsUpWithoutAnEstimate) { EXPECT_LT(time_of_sweep(0, 100'000'000), 1h); }

TEST(SweepPace, PassesQuicklyOverPurgedRows) {
  EXPECT_LT(time_of_sweep(3'000'000, 3'000'000, /*are_purged=*/false), 3min);
}

class ExpiredHour : public testing::Test {
 protected:
  static constexpr std::size_t invocations = 600;

  void SetUp() override {
    node.start();
    node.lead();
    ASSERT_TRUE(node.run([&] {
      for (std::uint64_t n = 1; n <= invocations; ++n) {
        const wire::InvocationId id = tests::id_at(0, n);
        while (!node.submit(0, PartitionNode::invoke(id, "Echo", "x")))
          ASSERT_TRUE(node.node.loop->fibers.sleep_until(node.node.loop->in(100ms)));
        EXPECT_EQ(node.outcome(0, id), "x");
      }
      ASSERT_TRUE(node.all[0]->checkpoint());
    }));
    node.node.loop->run_for(tables::end_of(tables::bucket_of(now() + 1h)) - now());
  }
  void TearDown() override { node.stop(); }

  WallTime now() const { return node.clock.value().wall(); }

  std::size_t rows_after(Duration time, tables::Kind kind) {
    node.node.loop->run_for(time);
    std::size_t count = 0;
    EXPECT_TRUE(node.run([&] {
      const tables::KeyRange range = tables::all_of(kind);
      const auto scan = node.store(0).scan(range.from, range.to).value();
      while (const std::size_t more = scan->next(1 << 20).value().size()) count += more;
    }));
    return count;
  }

  PartitionNode node;
};

TEST_F(ExpiredHour, IsSweptInSmallSteps) {
  EXPECT_NEAR(static_cast<double>(rows_after(6s, tables::Kind::ended)), 300, 50);
  EXPECT_EQ(rows_after(10s, tables::Kind::ended), 0U);
  EXPECT_EQ(rows_after(0s, tables::Kind::completed), 0U);
}

TEST_F(ExpiredHour, KeepsToTheWallClock) {
  EXPECT_GT(rows_after(1s, tables::Kind::ended), 500U);
  node.clock.value().ahead = 6s;
  EXPECT_NEAR(static_cast<double>(rows_after(500ms, tables::Kind::ended)), 225, 50);
}

TEST_F(ExpiredHour, IsSweptAgainIfTheClockGoesBack) {
  EXPECT_GT(rows_after(3s, tables::Kind::ended), 0U);
  node.clock.value().ahead = -2h;
  EXPECT_GT(rows_after(400ms, tables::Kind::ended), 0U);
  node.clock.value().ahead = 0h;
  EXPECT_EQ(rows_after(2h, tables::Kind::completed), 0U);
  EXPECT_EQ(rows_after(0s, tables::Kind::ended), 0U);
}

TEST(Expiry, NoticesAStepOfTheClockWhenAnInvocationEnds) {
  PartitionNode node;
  node.start();
  node.lead();
  ASSERT_TRUE(node.run([&] {
    const auto complete = [&](std::uint64_t number) {
      const wire::InvocationId id = tests::id_at(0, number);
      ASSERT_TRUE(node.submit(0, PartitionNode::invoke(id, "Echo", "x")));
      EXPECT_EQ(node.outcome(0, id), "x");
      ASSERT_TRUE(node.node.loop->fibers.sleep_until(node.node.loop->in(1s)));
    };
    complete(1);
    node.clock.value().ahead = 3h;
    complete(2);
    EXPECT_FALSE(node.store(0).read(tables::ended_key(tests::id_at(0, 1))).value());
  }));
  node.stop();
}

}  // namespace
}  // namespace perdure::processor::expiry_test
