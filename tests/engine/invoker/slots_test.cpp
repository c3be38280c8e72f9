// How many run at a time, and how much of them is held.
#include <gtest/gtest.h>

#include "tests/engine/invoker/bench_of_tests.h"

namespace perdure::invoker {
namespace {

using namespace std::chrono_literals;
using tests::Bench;
using tests::echo;
using tests::other;
using tests::Served;

TEST(Slots, SlotsAreBounded) {
  Options options;
  options.attempts_max = 3;
  Bench bench(options);
  std::size_t speaking = 0, most = 0;
  bench.handler([&](Served& served) {
    most = std::max(most, ++speaking);
    served.sleep(10ms);
    --speaking;
    served.say({"output:hi", "end"});
  });
  for (std::uint64_t n = 1; n <= 20; ++n) bench.begin("service", other(n));
  EXPECT_EQ(bench.invoker.in_flight(), 3U);
  EXPECT_EQ(bench.invoker.queued(), 17U);
  bench.loop.run_until_idle();
  EXPECT_EQ(most, 3U);
  EXPECT_EQ(bench.http.calls.size(), 20U);
  for (std::uint64_t n = 1; n <= 20; ++n)
    EXPECT_EQ(bench.journal.rows.at(other(n)).status, "ended");
}

TEST(Slots, WaitersAreSuspendedForThoseTheyWaitFor) {
  // Two callers hold all slots, or bytes, and wait for a third: it must not wait for a minute.
  Options few_slots, few_bytes;
  few_slots.attempts_max = 2;
  few_bytes.attempt_bytes = 40'000;
  few_bytes.bytes_max = 100'000;
  for (const Options& options : {few_slots, few_bytes}) {
    Bench bench(options);
    bench.handler([&](Served& served) {
      if (served.request.target == "/invoke/Svc/echo") return echo(served);
      served.say({"sleep:1"});
      served.await_end();
      served.say({"suspend:1"});
    });
    bench.begin("object", other(1));
    bench.begin("object", other(2));
    bench.loop.run_for(100ms);
    auto& third = bench.begin("service", other(3));
    bench.loop.run_for(3s);
    EXPECT_EQ(third.status, "ended");
  }
}

TEST(Slots, CallersKeepOnlyHalfOfTheSlotsWhileOthersAreQueued) {
  Options options;
  options.attempts_max = 4;
  Bench bench(options);
  int suspended = 0;
  bench.handler([&](Served& served) {
    if (served.request.target == "/invoke/Svc/echo") {
      served.sleep(1s);
      return echo(served);
    }
    served.say({"call:Svc/echo#1,2"});
    served.await_end();
    ++suspended;
    served.say({"suspend:2"});
  });
  for (std::uint64_t n = 1; n <= 4; ++n) bench.begin("object", other(n));
  bench.loop.run_for(1s);
  EXPECT_EQ(suspended, 0);
  for (std::uint64_t n = 5; n <= 10; ++n) bench.begin("service", other(n));
  bench.loop.run_for(500ms);
  EXPECT_EQ(suspended, 2);
}

// Each request counts as a slot that will soon be free.
TEST(Slots, AnIdleAttemptIsAskedToSuspendOnlyOnce) {
  Bench bench;
  bench.handler([](Served& served) {
    served.say({"sleep:1"});
    served.sleep(10s);
    served.say({"suspend:1"});
  });
  bench.begin("object", other(1));
  bench.loop.run_for(1s);
  EXPECT_TRUE(bench.invoker.suspend_if_idle(other(1), bench.loop.fibers.now()));
  bench.loop.run_for(1s);
  EXPECT_FALSE(bench.invoker.suspend_if_idle(other(1), bench.loop.fibers.now()));
}

// Its silence is work, which would be cut off and done twice.
TEST(Slots, WhoRunsAStepIsNotAskedToSuspend) {
  Options options;
  options.attempts_max = 1;
  Bench bench(options);
  bool asked = false;
  bench.handler([&](Served& served) {
    if (served.request.target == "/invoke/Svc/echo") return echo(served);
    served.say({"run:1"});
    served.sleep(10s);
    asked = served.body_ended;
    served.say({"ran:1~a", "output:hi", "end"});
  });
  bench.begin("object", other(1));
  auto& next = bench.begin("service", other(2));
  bench.loop.run_until_idle();
  EXPECT_FALSE(asked);
  EXPECT_EQ(next.status, "ended");
}

TEST(Slots, BytesAreBounded) {
  Options options;
  options.bytes_max = 100'000;
  options.attempt_bytes = 40'000;
  Bench bench(options);
  bench.handler([](Served& served) {
    served.sleep(10ms);
    served.say({"output:hi", "end"});
  });
  for (std::uint64_t n = 1; n <= 6; ++n) bench.begin("service", other(n));
  EXPECT_EQ(bench.invoker.in_flight(), 2U);
  bench.loop.run_until_idle();
  EXPECT_EQ(bench.http.calls.size(), 6U);
  EXPECT_EQ(bench.invoker.bytes_held(), 0U);
}

// After a restart thousands are to run at once, and nobody knows yet how much that is.
TEST(Slots, WhatSomeHoldIsSeenBeforeOthersBegin) {
  Options options;
  options.bytes_max = 1 << 20;
  options.attempt_bytes = 1 << 10;
  Bench bench(options);
  bench.http.connecting_takes = 1s;
  bench.handler(echo);
  for (std::uint64_t n = 1; n <= 100; ++n) {
    bench.begin("object", other(n)).replay.state = {{"k", std::string(256 << 10, 'x')}};
  }
  bench.loop.run_for(500ms);
  EXPECT_GE(bench.invoker.bytes_held(), options.bytes_max);
  EXPECT_LE(bench.invoker.bytes_held(), 6 * options.bytes_max);
  bench.invoker.check_invariants();
  bench.loop.run_until_idle();
  EXPECT_EQ(bench.http.calls.size(), 100U);
  EXPECT_EQ(bench.invoker.bytes_held(), 0U);
}

TEST(Slots, WhatWasReadCountsWhileItConnects) {
  Bench bench;
  bench.http.connecting_takes = 1s;
  bench.handler(echo);
  auto& row = bench.begin("object");
  row.replay.state = {{"k", std::string(1 << 20, 'x')}};
  bench.loop.run_for(500ms);
  EXPECT_GT(bench.invoker.bytes_held(), std::uint64_t{1} << 20);
  bench.loop.run_until_idle();
  EXPECT_EQ(row.status, "ended");
  EXPECT_EQ(bench.invoker.bytes_held(), 0U);
}

TEST(Slots, WhatWasSaidAndProposedIsNotHeld) {
  Bench bench;
  bench.handler([](Served& served) {
    served.say({"set:k~" + std::string(1 << 20, 'x')});
    served.await_end();
  });
  bench.begin("object");
  bench.loop.run_for(1s);
  EXPECT_EQ(bench.invoker.bytes_held(), Options().attempt_bytes);
}

// An answer is drained after its invocation has ended, and only then its bytes are free.
TEST(Slots, BytesThatComeBackAreUsed) {
  Options options;
  options.attempt_bytes = 40'000;
  options.bytes_max = 100'000;
  Bench bench(options);
  bench.handler([&](Served& served) {
    if (served.request.target == "/invoke/Svc/echo") {
      served.say({"output:hi", "end"});
      return served.sleep(1200ms);
    }
    served.say({"sleep:1"});
    served.await_end();
  });
  bench.begin("object", other(1));
  bench.begin("service", other(2));
  auto& third = bench.begin("service", other(3));
  bench.loop.run_for(1100ms);
  EXPECT_EQ(third.status, "invoked");
  bench.loop.run_for(200ms);
  EXPECT_EQ(third.status, "ended");
}

}  // namespace
}  // namespace perdure::invoker
