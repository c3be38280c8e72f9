// A deployment that hangs or is flooded must not keep the others from running.
#include <gtest/gtest.h>

#include "tests/engine/invoker/bench_of_tests.h"

namespace perdure::invoker {
namespace {

using namespace std::chrono_literals;
using tests::Served;

// Deployment n serves the object "Objn" at the host "hn". Hosts hang unless they are healthy.
struct Deployments : tests::Bench {
  explicit Deployments(const Options& options) : Bench(options) {
    schemas.schema = {.version = 1};
    handler([this](Served& served) {
      if (!healthy.contains(served.target.authority)) return served.sleep(24h);
      most_running = std::max(most_running, invoker.in_flight());
      served.sleep(100ms);
      served.say({"output:hi", "end"});
    });
  }

  void deploy(std::uint64_t n, std::uint64_t object) {
    const wire::DeploymentId id{.ulid = {.high = 2, .low = n}};
    const std::string name = "Obj" + std::to_string(object);
    wire::Schema& schema = schemas.schema;
    schema.deployments.push_back({.id = id,
                                  .uri = "http://h" + std::to_string(n) + "/",
                                  .min_protocol_version = 5,
                                  .max_protocol_version = 7});
    std::erase_if(schema.services, [&](const wire::Service& each) { return each.name == name; });
    schema.services.push_back({.name = name, .deployment = id});
    ++schema.version;
  }

  void invoke(std::uint64_t object, int count, std::size_t state_bytes = 0) {
    for (int i = 0; i < count; ++i) {
      const wire::InvocationId id = tests::other(++invocations);
      wire::Target target = tests::target_of_type("shared");
      target.service = "Obj" + std::to_string(object);
      journal.add(id, target).replay.state = {{"k", std::string(state_bytes, 'x')}};
      are_calls ? invoker.start_awaited(PartitionId(0), id) : invoker.start(PartitionId(0), id);
    }
  }

  std::ptrdiff_t ended_after(Duration span) {
    loop.run_for(span);
    invoker.check_invariants();
    return std::ranges::count_if(journal.rows,
                                 [](const auto& row) { return row.second.status == "ended"; });
  }

  std::set<std::string> healthy;
  bool are_calls = false;
  std::uint64_t invocations = 0;
  std::size_t most_running = 0;
};

TEST(Fairness, AHangingDeploymentsBytesDoNotBlockAnother) {
  const Options options{.bytes_max = 4 << 20};
  Deployments bench(options);
  bench.handler([healthy = bench.http.handler](Served& served) {
    served.stuck = served.target.authority == "h1";
    healthy(served);
  });
  bench.deploy(1, 1);
  bench.deploy(2, 2);
  bench.healthy = {"h2"};
  bench.invoke(1, 200, 64 << 10);
  bench.loop.run_for(10ms);
  ASSERT_GE(bench.invoker.bytes_held(), options.bytes_max);
  bench.invoke(2, 40);
  EXPECT_EQ(bench.ended_after(200ms), 40);
}

TEST(Fairness, TheServicesOfOneDeploymentTakeTurns) {
  Deployments bench({.attempts_max = 2});
  bench.deploy(1, 1);
  wire::Schema& schema = bench.schemas.schema;
  schema.services.push_back({.name = "Obj2", .deployment = schema.deployments[0].id});
  bench.healthy = {"h1"};
  bench.invoke(1, 100);
  bench.invoke(2, 1);
  bench.ended_after(350ms);
  EXPECT_EQ(bench.journal.rows.at(tests::other(bench.invocations)).status, "ended");
}

TEST(Fairness, AnUrgentInvocationBeginsAlthoughMemoryIsUsedUp) {
  Deployments bench({.bytes_max = 4 << 20});
  bench.handler([](Served& served) {
    served.stuck = true;
    served.sleep(24h);
  });
  bench.deploy(1, 1);
  bench.invoke(1, 200, 64 << 10);
  bench.ended_after(10ms);
  const std::size_t before = bench.invoker.in_flight();
  for (std::uint64_t number = 200; number > 170; --number)
    bench.invoker.hurry(tests::other(number));
  bench.ended_after(10ms);
  EXPECT_EQ(bench.invoker.in_flight(), before + 16);
  EXPECT_TRUE(bench.invoker.find(tests::other(200)).value().in_flight);
}

TEST(Fairness, SmallJournalsAreReadInParallel) {
  Deployments bench({.readers_max = 1, .small_readers_max = 8});
  bench.deploy(1, 1);
  bench.healthy = {"h1"};
  bench.journal.read_takes = 1s;
  bench.invoke(1, 40);
  EXPECT_EQ(bench.ended_after(8s), 40);

  // Each of these is begun as a small one at most once.
  bench.invoke(1, 20, 100 << 10);
  EXPECT_EQ(bench.ended_after(10s + 500ms), 50);
  EXPECT_EQ(bench.ended_after(10s), 60);
  EXPECT_EQ(bench.journal.reads, 68);
}

TEST(Fairness, HangingDeploymentsSlotsDoNotBlockAnother) {
  Deployments bench({.attempts_max = 12});
  for (std::uint64_t n = 1; n <= 4; ++n) bench.deploy(n, n);
  bench.healthy = {"h4"};
  for (std::uint64_t n = 1; n <= 3; ++n) {
    bench.invoke(n, 50);
    bench.loop.run_for(5s);
  }
  EXPECT_EQ(bench.invoker.in_flight(), 9U + 1U + 1U);
  bench.invoke(4, 10);
  EXPECT_EQ(bench.ended_after(1050ms), 10);
  EXPECT_EQ(bench.most_running, 12U);
}

TEST(Fairness, TheReserveGrowsWithTheLimit) {
  Deployments bench({.attempts_max = 180});
  bench.deploy(1, 1);
  bench.deploy(2, 2);
  bench.healthy = {"h2"};
  bench.invoke(1, 200);
  bench.loop.run_for(10ms);
  EXPECT_EQ(bench.invoker.in_flight(), 160U);
  bench.invoke(2, 34);
  EXPECT_EQ(bench.ended_after(250ms), 34);
}

TEST(Fairness, TheOnlyDeploymentUsesEverySlot) {
  Deployments bench({.attempts_max = 12});
  bench.deploy(1, 1);
  bench.invoke(1, 50);
  bench.loop.run_for(10ms);
  EXPECT_EQ(bench.invoker.in_flight(), 12U);
}

TEST(Fairness, AFloodDoesNotDelayAnotherDeploymentOrExceedTheLimit) {
  Deployments bench({.attempts_max = 10});
  bench.deploy(1, 1);
  bench.deploy(2, 2);
  bench.healthy = {"h1", "h2"};
  bench.invoke(1, 1000);
  bench.loop.run_for(50ms);
  bench.invoke(2, 20);
  bench.loop.run_for(600ms);
  for (std::uint64_t n = 1001; n <= 1020; ++n) {
    EXPECT_EQ(bench.journal.rows.at(tests::other(n)).status, "ended");
  }
  EXPECT_EQ(bench.ended_after(15s), 1020);
  EXPECT_LE(bench.most_running, 10U);
}

TEST(Fairness, CallsTakeTurnsWithABacklogOfSends) {
  for (const bool is_sorted : {false, true}) {
    Deployments bench({.attempts_max = 1});
    bench.deploy(1, 1);
    if (is_sorted) bench.deploy(2, 2);
    bench.healthy = {"h1"};
    bench.invoke(1, 500);
    bench.loop.run_for(50ms);
    bench.are_calls = true;
    for (int i = 0; i < 3; ++i) {
      bench.invoke(1, 1);
      bench.loop.run_for(1ms);
    }
    EXPECT_EQ(bench.ended_after(700ms), 7);
    for (std::uint64_t n = 501; n <= 503; ++n)
      EXPECT_EQ(bench.journal.rows.at(tests::other(n)).status, "ended") << is_sorted;
  }
}

TEST(Fairness, ManyCallsKeepTheirOrder) {
  Deployments bench({.attempts_max = 1});
  bench.deploy(1, 1);
  bench.healthy = {"h1"};
  bench.are_calls = true;
  bench.invoke(1, 3'000);
  EXPECT_EQ(bench.ended_after(250'050ms), 2'500);
  EXPECT_EQ(bench.journal.rows.at(tests::other(2'500)).status, "ended");
}

TEST(Fairness, OneSlotGoesToEachDeploymentInTurn) {
  Deployments bench({.attempts_max = 1});
  bench.deploy(1, 1);
  bench.deploy(2, 2);
  bench.healthy = {"h1", "h2"};
  bench.invoke(1, 4);
  bench.invoke(2, 2);
  bench.loop.run_until_idle();
  std::string order;
  for (const auto& call : bench.http.calls) order += call->target.authority;
  EXPECT_EQ(order, "h1h2h1h2h1h1");
}

TEST(Fairness, ANewRevisionTakesOverTheQueueOfAHangingOne) {
  Deployments bench({.attempts_max = 4});
  bench.deploy(1, 1);
  bench.deploy(2, 2);
  bench.healthy = {"h3"};
  bench.invoke(1, 20);
  EXPECT_EQ(bench.ended_after(5s), 0);
  bench.deploy(3, 1);
  EXPECT_EQ(bench.ended_after(2500ms), 17);
}

TEST(Fairness, StoppedInvocationsLeaveNoShareBehind) {
  Deployments bench({.attempts_max = 4});
  bench.journal.read_takes = 1ms;
  bench.deploy(1, 1);
  bench.deploy(2, 2);
  bench.invoke(1, 10);
  bench.invoke(2, 10);
  bench.loop.run_for(5s);
  bench.invoker.drop_partition(PartitionId(0));
  bench.loop.run_for(1s);
  EXPECT_EQ(bench.invoker.queued(), 0U);
  EXPECT_EQ(bench.invoker.bytes_held(), 0U);
  bench.healthy = {"h1", "h2"};
  bench.invoke(1, 10);
  bench.invoke(2, 10);
  EXPECT_EQ(bench.ended_after(1s), 20);
  EXPECT_GE(bench.most_running, 3U);
}

}  // namespace
}  // namespace perdure::invoker
