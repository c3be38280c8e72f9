#include "engine/routing/shard_load.h"

#include <gtest/gtest.h>

#include <memory>
#include <vector>

namespace perdure::routing {
namespace {

const Instant start = Instant(std::chrono::seconds(100));

class shard_load : public testing::Test {
 protected:
  void begin_requests(int count) {
    for (int i = 0; i < count; ++i) requests.emplace_back(new io::Counted(load.count_request()));
  }
  void report_often(std::uint64_t count) {
    for (int i = 0; i < 50; ++i) load.reported(count, start);
  }

  ShardLoad load;
  std::vector<std::unique_ptr<io::Counted>> requests;
};

TEST_F(shard_load, calls_are_spread_until_other_shards_report_a_similar_load) {
  begin_requests(100);
  EXPECT_FALSE(load.are_others_as_busy(start));
  report_often(0);
  EXPECT_FALSE(load.are_others_as_busy(start));
  report_often(80);
  EXPECT_TRUE(load.are_others_as_busy(start));
  begin_requests(50);
  EXPECT_FALSE(load.are_others_as_busy(start));
  requests.resize(100);
  EXPECT_TRUE(load.are_others_as_busy(start));
}

TEST_F(shard_load, one_busy_shard_among_idle_ones_does_not_count_for_all) {
  begin_requests(100);
  for (int i = 0; i < 40; ++i) {
    load.reported(i % 4 == 0 ? 100 : 0, start);
    EXPECT_FALSE(load.are_others_as_busy(start));
  }
}

TEST_F(shard_load, reports_expire) {
  begin_requests(10);
  report_often(10);
  EXPECT_TRUE(load.are_others_as_busy(start + ShardLoad::reports_valid_for / 2));
  EXPECT_FALSE(load.are_others_as_busy(start + ShardLoad::reports_valid_for));
}

}  // namespace
}  // namespace perdure::routing
