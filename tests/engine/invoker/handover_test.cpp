// A planned change of leader waits for running steps.
#include <gtest/gtest.h>

#include "tests/engine/invoker/bench_of_tests.h"

namespace perdure::invoker {
namespace {

using namespace std::chrono_literals;
using tests::Bench;
using tests::Served;

bool prepare(Bench& bench, Duration limit = 1h) {
  std::optional<bool> is_ready;
  io::Group caller(bench.loop.fibers);
  caller.start("caller", [&] { is_ready = bench.invoker.prepare_handover(PartitionId(0), limit); });
  bench.loop.run_for(300ms);
  return is_ready.value();
}

void suspend_after(Bench& bench, Duration step) {
  bench.handler([step](Served& served) {
    served.say({"sleep:1"});
    served.await_end();
    served.sleep(step);
    served.say({"suspend:1"});
  });
}

TEST(Handover, WaitsUntilASlowHandlerHasSuspended) {
  Bench bench;
  suspend_after(bench, 3s);
  const auto& row = bench.begin();
  bench.loop.run_for(1s);
  EXPECT_FALSE(prepare(bench));
  bench.loop.run_for(2s);
  EXPECT_FALSE(prepare(bench));
  bench.loop.run_for(1s);
  EXPECT_TRUE(prepare(bench));
  EXPECT_EQ(row.status, "suspended");
  EXPECT_EQ(bench.http.calls.size(), 1U);
}

TEST(Handover, HoldsNoOtherHandlerWhileASlowOneRuns) {
  Bench bench;
  suspend_after(bench, 30s);
  bench.begin();
  bench.loop.run_for(1s);
  EXPECT_FALSE(prepare(bench));
  io::Group caller(bench.loop.fibers);
  caller.start("caller", [&] { EXPECT_FALSE(bench.invoker.prepare_handover(PartitionId(0), 1h)); });
  bench.begin("object", tests::other(2));
  bench.loop.run_for(50ms);
  EXPECT_EQ(bench.http.calls.size(), 2U);
  bench.loop.run_for(1s);
}

TEST(Handover, GivesUpAtTheLimit) {
  Bench bench;
  suspend_after(bench, 30s);
  bench.begin();
  bench.loop.run_for(1s);
  EXPECT_FALSE(prepare(bench, 2s));
  bench.loop.run_for(2s);
  EXPECT_TRUE(prepare(bench, 2s));
}

TEST(Handover, ReleasesAHeldInvocationIfTheLeaderStays) {
  Bench bench;
  bench.handler([](Served& served) { served.say({"output:hi", "end"}); });
  EXPECT_TRUE(prepare(bench));
  const auto& row = bench.begin();
  bench.loop.run_for(500ms);
  EXPECT_TRUE(bench.http.calls.empty());
  EXPECT_EQ(bench.state().attempts, 0U);
  bench.loop.run_for(1s);
  EXPECT_EQ(row.status, "ended");
}

TEST(Handover, ReleasesASlowHandlerIfTheLeaderStays) {
  Bench bench;
  suspend_after(bench, 30s);
  bench.begin();
  bench.loop.run_for(1s);
  EXPECT_FALSE(prepare(bench));
  wire::InvocationId second = tests::caller_id();
  ++second.uuid.low;
  bench.begin("service", second);
  bench.loop.run_for(4s);
  EXPECT_EQ(bench.http.calls.size(), 1U);
  bench.loop.run_for(2s);
  EXPECT_EQ(bench.http.calls.size(), 2U);
}

TEST(Handover, AStopWaitsNoLongerThanTheLastStepTakes) {
  Bench bench;
  suspend_after(bench, 3s);
  bench.begin();
  bench.loop.run_for(1s);
  bool has_returned = false;
  io::Group caller(bench.loop.fibers);
  caller.start("caller", [&] {
    bench.invoker.wait_for_steps(bench.loop.in(1min));
    has_returned = true;
  });
  bench.loop.run_for(2900ms);
  EXPECT_FALSE(has_returned);
  bench.loop.run_for(200ms);
  EXPECT_TRUE(has_returned);
  bench.loop.run_for(1min);
}

}  // namespace
}  // namespace perdure::invoker
