#include "engine/invoker/failure_log.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "tests/engine/invoker/bench_of_tests.h"

namespace tests::failure_log_test {
namespace {

using namespace perdure;

class Warnings final : public io::Trace {
 public:
  bool wants(io::Level level) const override { return level == io::Level::warn; }
  void event(io::Level level, std::string_view name,
             std::initializer_list<io::Field> fields) override {
    if (!wants(level)) return;
    ++lines[std::string(name)];
    for (const io::Field& field : fields) {
      if (field.name == "more") summarised += std::get<std::uint64_t>(field.value);
    }
  }
  void count(std::string_view /*name*/, std::uint64_t /*by*/) override {}

  std::map<std::string, std::uint64_t> lines;
  std::uint64_t summarised = 0;
};

class FailureLogTest : public testing::Test {
 protected:
  ~FailureLogTest() override {
    loop_.run([this] { log_.stop(); });
  }
  void fail_attempts(int count, const std::string& handler) {
    loop_.run([&] {
      for (int i = 0; i < count; ++i)
        log_.attempt_failed({}, {.service = "S", .handler = handler}, "RT0010", "refused");
    });
  }

  host::ManualLoop loop_;
  Warnings trace_;
  CountingRandom random_;
  BareWorld bare_{
      {.clock = loop_.clock, .fibers = loop_.fibers, .random = random_, .trace = trace_}};
  invoker::FailureLog log_{bare_.world};
};

TEST_F(FailureLogTest, SummarisesRepeatsWithoutHidingAnotherHandler) {
  fail_attempts(1000, "dead");
  fail_attempts(1, "other");
  loop_.run([this] { log_.paused({}, {.service = "S", .handler = "dead"}, "refused"); });
  EXPECT_EQ(trace_.lines["invoker.attempt.failed"], 6);
  EXPECT_EQ(trace_.lines["invocation.paused"], 1);
  loop_.run_for(10s);
  EXPECT_EQ(trace_.lines["invoker.failures_repeated"], 1);
  EXPECT_EQ(trace_.summarised, 995);
  fail_attempts(1, "dead");
  EXPECT_EQ(trace_.lines["invoker.attempt.failed"], 7);
}

TEST_F(FailureLogTest, CountsEveryFailureOfManyHandlersInFewLines) {
  for (int i = 0; i < 5000; ++i) fail_attempts(1, std::to_string(i));
  loop_.run_for(10s);
  EXPECT_LT(trace_.lines["invoker.attempt.failed"], 200);
  EXPECT_EQ(trace_.lines["invoker.attempt.failed"] + trace_.summarised, 5000);
}

}  // namespace
}  // namespace tests::failure_log_test
