// Checks what the ingress answers when its process, or a partition's leader, lacks memory.
#include <gtest/gtest.h>

#include "tests/engine/ingress/pretence.h"
#include "tests/support/counted_memory.h"

namespace tests::overload_test {
namespace {

struct RefusingPartitions : PretendPartitions {
  using PretendPartitions::PretendPartitions;
  Result<ingress::Admitted> submit(const ingress::Submission& submission, Instant until) override {
    if (!errors.empty() || refusals == 0) return PretendPartitions::submit(submission, until);
    --refusals;
    return std::unexpected(ingress::overloaded());
  }
  int refusals = 0;  // They come after `errors`.
};

struct Overload : testing::Test {
  int status_of(std::string method, std::string target, std::deque<Result<std::string>> body) {
    PretendExchange exchange({.method = std::move(method),
                              .target = std::move(target),
                              .headers = {{"content-type", "application/json"}}},
                             std::move(body));
    EXPECT_TRUE(bench.loop.run([&] { ingress.serve(exchange); }));
    return exchange.reply.status;
  }
  int call(std::deque<Result<std::string>> body = {"1"}) {
    return status_of("POST", "/G/echo", std::move(body));
  }

  Bench bench;
  RefusingPartitions partitions{bench.loop.clock};
  CountedMemory memory;
  ingress::Ingress ingress{{.clock = bench.loop.clock,
                            .fibers = bench.loop.fibers,
                            .random = bench.random,
                            .trace = bench.trace,
                            .partitions = partitions,
                            .schemas = bench.schemas,
                            .memory = &memory},
                           {}};
};

TEST_F(Overload, ShortMemoryLetsOneCallThroughAtATime) {
  memory.short_now = true;
  PretendExchange first(
      {.method = "POST", .target = "/G/echo", .headers = {{"content-type", "application/json"}}},
      {"1"});
  partitions.errors = {Code::retry_later};
  bench.loop.scheduler.spawn_root("first", [&] { ingress.serve(first); });
  bench.loop.run_for(std::chrono::milliseconds(1));
  EXPECT_EQ(call(), 429);
  bench.loop.run_for(std::chrono::seconds(1));
  EXPECT_EQ(first.reply.status, 200);
  EXPECT_EQ(call(), 200);
}

TEST_F(Overload, UsedUpMemoryRefusesCallsButNotHealthChecks) {
  memory.short_now = true;
  memory.reserved = memory.reservable + 1;
  EXPECT_EQ(call(), 429);
  EXPECT_EQ(partitions.submissions, 0);
  EXPECT_EQ(status_of("GET", "/restate/health", {}), 200);
  memory.short_now = false;
  EXPECT_EQ(call(), 200);
}

TEST_F(Overload, ALargeBodyNeedsMemoryForItsCopiesAndGivesItBack) {
  memory.reservable = 1'000'000;
  const std::string piece(100'000, '1');
  EXPECT_EQ(call({piece, piece}), 429);
  EXPECT_EQ(memory.reserved, 0U);
  EXPECT_EQ(call({piece}), 200);
  EXPECT_EQ(memory.reserved, 0U);
  memory.reservable = 0;
  EXPECT_EQ(call(), 200);
}

TEST_F(Overload, ABodyThatHasJustBegunIsRefusedBeforeOneThatIsNearlyComplete) {
  bench.options.bodies_bytes_max = 1'000'000;
  ingress::Ingress limited = bench.ingress();
  const auto request = [](const char* length) {
    return io::Request{
        .method = "POST",
        .target = "/G/echo",
        .headers = {{"content-type", "application/json"}, {"content-length", length}}};
  };
  PretendExchange waiting(request("600000"), {std::string(600'000, '1')});
  bench.partitions.errors = {Code::retry_later};
  bench.loop.scheduler.spawn_root("waiting", [&] { limited.serve(waiting); });
  bench.loop.run_for(std::chrono::milliseconds(1));
  const auto status_after = [&](std::size_t first_bytes) {
    PretendExchange exchange(request("200000"), {std::string(first_bytes, '1'),
                                                 std::string(200'000 - first_bytes, '1')});
    EXPECT_TRUE(bench.loop.run([&] { limited.serve(exchange); }));
    return exchange.reply.status;
  };
  EXPECT_EQ(status_after(1000), 429);
  EXPECT_EQ(status_after(190'000), 200);
  bench.loop.run_for(std::chrono::seconds(1));
}

TEST_F(Overload, ALeadersRefusalIsPassedOnAtOnce) {
  partitions.refusals = 1;
  EXPECT_EQ(call(), 429);
  EXPECT_EQ(partitions.submissions, 0);
}

TEST_F(Overload, ARequestThatMayHaveBeenAcceptedIsNotCalledRefused) {
  partitions.errors = {Code::timed_out};
  partitions.lost_replies = true;
  partitions.refusals = 2;
  EXPECT_EQ(call(), 200);
}

}  // namespace
}  // namespace tests::overload_test
