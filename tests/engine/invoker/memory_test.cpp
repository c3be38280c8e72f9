// Checks what the invoker does when memory is short, or many large messages arrive at once.
#include <gtest/gtest.h>

#include "tests/engine/invoker/bench_of_tests.h"
#include "tests/support/counted_memory.h"

namespace perdure::invoker::memory_test {
namespace {

using namespace std::chrono_literals;

TEST(InvokerMemory, WhileItIsShortOneAttemptRunsAndTheOthersFollowLater) {
  tests::CountedMemory memory;
  memory.short_now = true;
  tests::Bench bench({.memory = &memory});
  bench.handler([](tests::Served& served) {
    served.say({"run:1"});
    served.sleep(10s);
    served.say({"ran:1~a", "output:hi", "end"});
  });
  for (std::uint64_t n = 1; n <= 5; ++n) bench.begin("service", tests::other(n));
  bench.loop.run_for(1s);
  EXPECT_EQ(bench.invoker.in_flight(), 1U);
  memory.short_now = false;
  bench.loop.run_for(1s);
  EXPECT_EQ(bench.invoker.in_flight(), 5U);
}

TEST(InvokerMemory, LargeMessagesBeyondTheBudgetAreRetriedAndCostNoAttempt) {
  Options options{.incoming_bytes_max = 150'000};
  options.defaults.retry_max_attempts = 1;
  tests::Bench bench(options);
  bench.handler([](tests::Served& served) {
    const std::string output = tests::frame_of("output:" + std::string(200'000, 'x'), 6);
    served.say_bytes(output.substr(0, 100'000));
    served.sleep(10ms);
    served.say_bytes(output.substr(100'000));
    served.say({"end"});
  });
  for (std::uint64_t n = 1; n <= 10; ++n) bench.begin("service", tests::other(n));
  bench.loop.run_for(5ms);
  EXPECT_EQ(bench.invoker.in_flight(), 2U);
  bench.loop.run_for(10min);
  for (std::uint64_t n = 1; n <= 10; ++n) {
    EXPECT_EQ(bench.journal.rows.at(tests::other(n)).status, "ended");
  }
}

}  // namespace
}  // namespace perdure::invoker::memory_test
