#include <gtest/gtest.h>

#include <set>

#include "sim/framework/scenario.h"
#include "sim/framework/scenario_file.h"
#include "sim/perdure/workloads/generator/draw.h"
#include "sim/perdure/workloads/generator/shrink.h"

namespace perdure::sim::generator {
namespace {

Application drawn(std::uint64_t seed) {
  return draw_application(Dice(seed, "test"), std::chrono::seconds(25));
}

std::set<int> step_kinds(const Application& application) {
  std::set<int> kinds;
  for (const text::Service& service : application.service()) {
    for (const text::Handler& handler : service.handler()) {
      for (const Step& step : handler.step()) kinds.insert(step.kind());
    }
  }
  return kinds;
}

TEST(Generator, DrawsValidApplicationsWithEveryKindOfStepAndOperation) {
  std::set<int> steps, operations;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const Application application = drawn(seed);
    const Result<void> valid = validate(application);
    ASSERT_TRUE(valid) << seed << ": " << valid.error().detail;
    steps.merge(step_kinds(application));
    for (const Operation& each : application.operation()) operations.insert(each.kind());
  }
  EXPECT_EQ(std::ssize(steps), Step::Kind_ARRAYSIZE);
  EXPECT_EQ(std::ssize(operations), Operation::Kind_ARRAYSIZE);
}

TEST(Generator, ShrinkingLeavesOnlyWhatTheFailureNeeds) {
  const auto fails = [](const Application& application) {
    EXPECT_TRUE(validate(application));
    return step_kinds(application).contains(Step::SET);
  };
  std::uint64_t seed = 1;
  while (!fails(drawn(seed)) || drawn(seed).service_size() < 3) ++seed;
  const Application small = shrink(drawn(seed), fails);
  EXPECT_EQ(small.operation_size() + small.setup_size(), 0);
  ASSERT_EQ(small.service_size(), 1);
  ASSERT_EQ(small.service(0).handler_size(), 1);
  EXPECT_EQ(small.service(0).handler(0).step_size(), 1);
  EXPECT_FALSE(small.service(0).has_options());
  EXPECT_TRUE(fails(small));
}

TEST(Generator, TheTextOfARunRepeatsIt) {
  const Verdict first = run(open_plan("generated").value(), {.seed = 3, .keep_plan = true});
  const std::string file = text_of_plan(*first.plan);
  EXPECT_TRUE(file.contains("application {"));
  EXPECT_EQ(run(plan_of_text("file", file).value(), {}).digest, first.digest);
}

TEST(Generator, AFileThatCouldNotFinishIsRefusedWithTheReason) {
  const auto refuses = [](const std::string& application, const char* reason) {
    const auto plan = plan_of_text(
        "file",
        "description: 'd' seed: 1 cluster { kind: 'generated' } application {" + application + "}");
    ASSERT_FALSE(plan) << application;
    EXPECT_TRUE(plan.error().detail.contains(reason)) << plan.error().detail;
  };
  const auto with_step = [](const std::string& step) {
    return "service { name: 'A' handler { name: 'h' step {" + step + "} } }";
  };
  refuses(with_step("kind: SET"), "A/h is no handler that may take SET");
  refuses(with_step("kind: CANCEL"), "needs a CALL or a SEND before CANCEL");
  refuses(with_step("bytes: 40000"), "the limit is 32768");
  refuses(with_step("kind: CALL target { service: 'A' handler: 'h' }"), "listed after its own");
  refuses(with_step("") + with_step(""), "the service name 'A' is taken");
  refuses("operation { target { service: 'B' } }", "is not a handler of the application");
  refuses("operation { kind: PRODUCE }", "needs a kafka_sink");
  refuses("operation { kind: INVOCATION request: 'kil' }", "needs a request such as 'kill'");
  EXPECT_FALSE(plan_of_text("file", "description: 'd' seed: 1 application {}"));
}

}  // namespace
}  // namespace perdure::sim::generator
