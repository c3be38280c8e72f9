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

TEST_F(Overload, ShortMemoryRefusesCallsButNotHealthChecks) {
  memory.short_now = true;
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
