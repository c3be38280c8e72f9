#include "engine/invoker/backlogs.h"

#include <gtest/gtest.h>

#include <deque>

namespace perdure::invoker::backlogs_test {
namespace {

using namespace std::chrono_literals;
using Kind = Backlogs::Kind;

class Places : public testing::Test {
 protected:
  void add(std::string_view service, Kind kind, std::size_t count = 1) {
    for (std::size_t i = 0; i < count; ++i) backlogs.join(places.emplace_back(), service, kind);
  }
  std::size_t queue_until_refused(std::string_view service) {
    const std::size_t before = places.size();
    while (backlogs.has_place(service, places.size())) add(service, Kind::queued);
    return places.size() - before;
  }
  int turns(const Backlogs::Head& head) {
    int count = 0;
    while (count < 100 && backlogs.take_turn(head, now) == Duration()) ++count;
    return count;
  }

  Backlogs backlogs{1000};
  std::deque<Backlogs::Place> places;
  Instant now;
};

TEST_F(Places, EachServiceTakesHalfOfWhatIsFree) {
  EXPECT_EQ(queue_until_refused("A"), 500U);
  EXPECT_EQ(queue_until_refused("B"), 250U);
  EXPECT_EQ(queue_until_refused("A"), 0U);
  EXPECT_EQ(queue_until_refused("C"), 125U);
  for (Backlogs::Place& place : places) backlogs.leave(place);
  EXPECT_TRUE(backlogs.services().empty());
}

TEST_F(Places, AFailingServiceGetsOneProbePerPartitionAndSecond) {
  add("A", Kind::retrying, 249);
  EXPECT_FALSE(backlogs.is_contended(places.size()));
  EXPECT_EQ(turns({.service = "A"}), 100);
  add("A", Kind::retrying);
  EXPECT_TRUE(backlogs.is_contended(places.size()));
  EXPECT_EQ(turns({.service = "A"}), 1);
  EXPECT_EQ(turns({.partition = PartitionId(7), .service = "A"}), 1);
  now += 1s;
  EXPECT_EQ(turns({.service = "A"}), 1);
  EXPECT_EQ(turns({.service = "B"}), 100);

  backlogs.note_success("A");
  backlogs.note_success("B");
  EXPECT_EQ(turns({.service = "A"}), 4);
  backlogs.leave(places.back());
  EXPECT_FALSE(backlogs.is_contended(0));
}

TEST_F(Places, RetriesThatLeaveMemoryAreSpreadOut) {
  add("A", Kind::retrying, 499);
  EXPECT_TRUE(backlogs.has_place_for_retry("A"));
  add("A", Kind::retrying);
  EXPECT_FALSE(backlogs.has_place_for_retry("A"));
  EXPECT_TRUE(backlogs.has_place_for_retry("B"));
  for (int i = 1; i < 200; ++i) backlogs.delay_retry("A", now);
  EXPECT_EQ(backlogs.delay_retry("A", now), 1s);
  for (int i = 0; i < 100'000; ++i) backlogs.delay_retry("A", now);
  EXPECT_EQ(backlogs.delay_retry("A", now), 5min);
  EXPECT_EQ(backlogs.delay_retry("A", now + 1h), 0s);

  // Those that stay in memory reach the end of their retry policy in time.
  EXPECT_EQ(turns({.service = "A", .has_started = true}), 100);
  EXPECT_EQ(turns({.service = "A", .has_scope = true}), 100);
}

TEST_F(Places, DispatchedInvocationsThatWaitHoldBackOnlyTheirService) {
  add("A", Kind::dispatched, Backlogs::dispatched_max);
  EXPECT_EQ(turns({.service = "A", .has_scope = true}), 0);
  EXPECT_EQ(turns({.service = "B"}), 100);
  backlogs.leave(places.back());
  EXPECT_EQ(turns({.service = "A"}), 100);
}

}  // namespace
}  // namespace perdure::invoker::backlogs_test
