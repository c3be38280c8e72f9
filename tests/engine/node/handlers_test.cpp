#include "engine/node/handlers.h"

#include <gtest/gtest.h>

#include "tests/engine/invoker/bench_of_tests.h"

namespace perdure::node::handlers_test {
namespace {

TEST(InvokerHandlers, ADispatchedInvocationWaitsWhileTheClusterIsPaused) {
  tests::Bench bench;
  bench.handler(tests::echo);
  replica::Checkpointer checkpointer(
      bench.bare.world, {}, [](const Error&) {}, [] { return false; });
  InvokerHandlers handlers(bench.invoker, checkpointer);
  const auto& row = bench.journal.add(tests::caller_id(), tests::target_of_type("service"));
  handlers.set_paused(true);
  handlers.start_dispatched(PartitionId(0), tests::caller_id());
  bench.loop.run_until_idle();
  EXPECT_TRUE(bench.http.calls.empty());
  handlers.set_paused(false);
  bench.loop.run_until_idle();
  EXPECT_EQ(row.status, "ended");
}

}  // namespace
}  // namespace perdure::node::handlers_test
