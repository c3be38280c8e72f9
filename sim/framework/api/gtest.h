// Runs a simulation inside a GoogleTest test:
//
//     TEST(Store, KeepsValues) { EXPECT_TRUE(framework::passes(scenario, {"--seeds", "200"})); }
//
// The seeds run in further processes of the test program, each of which runs this test up to the
// call. So a test may have only one such call, and what it does before the call happens many times.
//
// If the environment variable PERDURE_SIM is set, the call runs that subcommand instead, and exits:
//
//     PERDURE_SIM='trace TOKEN --html run.html' ./store_test --gtest_filter=Store.KeepsValues
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "sim/framework/api/in_test.h"

namespace perdure::framework {

// The seeds run in other processes, where GoogleTest would only record a failed expectation. This
// makes it a failed assertion of the seed.
class AbortAtFailure : public testing::EmptyTestEventListener {
  void OnTestPartResult(const testing::TestPartResult& result) override {
    if (!result.failed()) return;
    std::string summary = result.summary();
    std::ranges::replace(summary, '\n', ' ');
    std::fprintf(stderr, "\nAssertion of GoogleTest failed: %s\n", summary.c_str());
    std::abort();
  }
};

// `options` are those of the subcommand `run`. A failure's message has the command that replays it.
inline testing::AssertionResult passes(Scenario scenario,
                                       const std::vector<std::string>& options = {}) {
  const testing::TestInfo* const test = testing::UnitTest::GetInstance()->current_test_info();
  if (test == nullptr) return testing::AssertionFailure() << "passes() must be called in a test";
  const std::string name = std::string(test->test_suite_name()) + "." + test->name();
  // GoogleTest resets the properties each time that it starts a test.
  for (int i = 0; i < test->result()->test_property_count(); ++i) {
    if (std::string(test->result()->GetTestProperty(i).key()) == "scenario") {
      return testing::AssertionFailure()
             << name << " calls passes() twice; split it into two tests";
    }
  }
  testing::Test::RecordProperty("scenario", scenario.name);
  if (std::getenv("PERDURE_SIM") != nullptr)
    testing::UnitTest::GetInstance()->listeners().Append(new AbortAtFailure());
  const TestRun run = run_in_test(std::move(scenario), options, "--gtest_filter=" + name);
  return testing::AssertionResult(run.exit_code == 0) << "\n" << run.output;
}

}  // namespace perdure::framework
