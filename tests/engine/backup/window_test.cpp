// Chooses the restore point for a time.
#include "engine/backup/window.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "engine/wire/features.h"
#include "engine/wire/time_text.h"
#include "host/manual_loop.h"
#include "tests/fuzz/memory_bucket.h"

namespace perdure::backup::window_test {
namespace {

using namespace std::chrono_literals;

class WindowTest : public testing::Test {
 protected:
  static constexpr WallTime start{1'000'000s};

  Catalog& add_cluster(std::uint64_t cluster, Origin origin = {}) {
    Catalog catalog{.cluster = cluster, .snapshots = {PartitionSnapshots()}};
    catalog.features = wire::restore_window;
    catalog.origin = origin;
    return histories_.emplace_back(cluster, std::move(catalog)).catalog.value();
  }
  // Taking the point lasts one second. Its cut is its number.
  void add_point(std::chrono::seconds at, std::chrono::seconds idle_until = {}) {
    Catalog& catalog = histories_.back().catalog.value();
    const Lsn cut(catalog.generation + 1);
    catalog =
        with_point(catalog, {.at = start + at, .cut = {cut}}, {{.through = cut}}, {.window = 800s})
            .value();
    const TimedPoint timed{.point = catalog.latest.value(),
                           .until = start + at + 1s,
                           .previous_covered_until = start + idle_until,
                           .interval = 1s};
    loop_.run([&] { EXPECT_TRUE(put_timed_point(repository_, Keys(catalog.cluster), timed)); });
  }
  std::string chosen(std::chrono::milliseconds time, const std::string& prefix = "") {
    std::string text;
    loop_.run([&] {
      const Result<Choice> choice = choose_point_or_time(
          repository_, histories_, prefix + wire::instant_text(start + time, 3, "Z"), start + 1h);
      text = choice ? std::to_string(choice->catalog.cluster) + "-" +
                          std::to_string(choice->point.number)
                    : choice.error().detail;
    });
    return text;
  }

  std::vector<History> histories_;
  fuzz::MemoryBucket bucket_;
  host::ManualLoop loop_;
  Repository repository_{bucket_, loop_.fibers, 1s};
};

TEST_F(WindowTest, TakesTheLastPointThatHasNothingLater) {
  add_cluster(7);
  for (const auto at : {0s, 2s, 4s}) add_point(at);
  EXPECT_TRUE(chosen(999ms).contains("the earliest time to restore to is"));
  EXPECT_EQ(chosen(1s), "7-1");
  EXPECT_EQ(chosen(2999ms), "7-1");
  EXPECT_EQ(chosen(3s), "7-2");
  EXPECT_EQ(chosen(1h), "7-3");
  EXPECT_TRUE(chosen(61min).contains("is in the future"));
}

TEST_F(WindowTest, RefusesATimeInAnOutageButNotInAnIdlePeriod) {
  add_cluster(7);
  add_point(0s);
  add_point(100s, /*idle_until=*/99s);
  add_point(200s);
  EXPECT_EQ(chosen(90s), "7-1");
  EXPECT_EQ(chosen(110s), "7-2");
  EXPECT_TRUE(chosen(190s).contains("made no restore point between"));
}

TEST_F(WindowTest, CoversItsWholeLength) {
  const Catalog& catalog = add_cluster(7);
  for (auto at = 0s; at <= 2000s; at += 10s) add_point(at);
  EXPECT_EQ(chosen(1201s), "7-121");
  EXPECT_TRUE(chosen(1000s).contains("the earliest time to restore to is"));
  EXPECT_TRUE(is_garbage_timed_point(catalog, "1-100"));
  EXPECT_FALSE(is_garbage_timed_point(catalog, "1-121"));
}

TEST_F(WindowTest, FollowsARestoredClusterAndAsksAboutUnrelatedOnes) {
  add_cluster(7);
  add_point(0s);
  add_cluster(8, {.cluster = 7, .generation = 1});
  add_point(100s);
  add_cluster(9);
  add_point(200s);
  EXPECT_EQ(chosen(50s), "7-1");
  EXPECT_EQ(chosen(150s), "8-1");
  EXPECT_TRUE(chosen(250s).contains("write CLUSTER@TIME"));
  EXPECT_EQ(chosen(250s, hex_id(9) + "@"), "9-1");
}

}  // namespace
}  // namespace perdure::backup::window_test
