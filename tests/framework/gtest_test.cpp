// A simulation inside a GoogleTest test. Each of these tests starts this program again.
#include "sim/framework/api/gtest.h"

#include <unistd.h>

#include <cstdio>
#include <iostream>

#include "tests/framework/seeds.h"

namespace perdure::framework {
namespace {

Scenario node_that_runs(void (*code)(Simulation&, io::Process&)) {
  return {.name = "one_node", .body = [code](Simulation& simulation) {
            simulation.add_node("n1", [&](io::Process& process) {
              code(simulation, process);
              idle(process);
            });
            simulation.run();
          }};
}

std::string output_of(const std::string& command) {
  std::string text;
  // NOLINTNEXTLINE(bugprone-command-processor): the test is about a command for a shell
  std::FILE* const pipe = ::popen(command.c_str(), "r");
  for (int c = std::fgetc(pipe); c != EOF; c = std::fgetc(pipe)) text += static_cast<char>(c);
  ::pclose(pipe);
  return text;
}

TEST(InATest, WhatANodePrintsDoesNotDisturbTheResults) {
  const auto prints = [](Simulation&, io::Process&) {
    std::cout << "{\"seed\" starts" << std::endl;
  };
  const testing::AssertionResult result =
      passes(node_that_runs(prints), {"--seeds", "6", "--rerun-one-in", "2"});
  EXPECT_TRUE(result);
  EXPECT_TRUE(std::string(result.message()).ends_with("6 passed, 0 failed\n")) << result.message();
}

TEST(InATest, AFailureComesWithACommandThatReplaysIt) {
  const auto fails = [](Simulation& simulation, io::Process&) {
    simulation.fail("always", "it fails");
  };
  const testing::AssertionResult result = passes(node_that_runs(fails), {"--seeds", "1"});
  ASSERT_FALSE(result);
  const std::string message = result.message();
  const std::size_t command = message.find("PERDURE_SIM='replay S2-");
  ASSERT_NE(command, std::string::npos) << message;
  const std::string replayed =
      output_of(message.substr(command, message.find('\n', command) - command));
  EXPECT_TRUE(replayed.contains("failed: always (scenario)\nit fails")) << replayed;
  EXPECT_TRUE(replayed.contains("this run is identical")) << replayed;
}

TEST(InATest, AFailedCheckOfTheUsersCodeIsAFinding) {
  const auto aborts = [](Simulation&, io::Process&) { check_failed("/home/sim/node.cpp", 7, "x"); };
  const std::string message = passes(node_that_runs(aborts), {"--seeds", "1"}).message();
  EXPECT_TRUE(message.contains("failed: check-failed (/home/sim/node.cpp:7)")) << message;
}

TEST(InATest, AFailedExpectationInTheScenarioIsAFinding) {
  const auto expects = [](Simulation&, io::Process&) { EXPECT_EQ(1, 2) << "in a node"; };
  const std::string message = passes(node_that_runs(expects), {"--seeds", "1"}).message();
  EXPECT_TRUE(message.contains("failed: assertion (")) << message;
  EXPECT_TRUE(message.contains("in a node")) << message;
}

TEST(InATest, ARunThatDependsOnItsProcessIsReported) {
  const auto uses_pid = [](Simulation&, io::Process& process) {
    process.trace.event(io::Level::info, "started", {{"process", ::getpid()}});
  };
  const std::string message =
      passes(node_that_runs(uses_pid), {"--seeds", "1", "--rerun-one-in", "1"}).message();
  EXPECT_TRUE(message.contains("the runs diverge at event")) << message;
}

TEST(InATest, ARunIsExtendedUntilItReachesARequiredProbe) {
  const Scenario scenario = {.name = "rare", .body = [](Simulation& simulation) {
                               const bool is_rare = simulation.setting("draw", 1, 20) == 1;
                               simulation.add_node("n1", [is_rare](io::Process& process) {
                                 PROBE_IF(is_rare, "test.rare");
                                 idle(process);
                               });
                               simulation.run();
                             }};
  std::uint64_t first = 1;
  while (!run_one(scenario, first).marks.contains("probe.test.rare")) ++first;
  ASSERT_GT(first, 1U);
  const testing::AssertionResult result =
      passes(scenario,
             {"--seeds", "1", "--jobs", "1", "--extend-to", "500", "--require", "probe.test.rare"});
  EXPECT_TRUE(result);
  EXPECT_TRUE(
      std::string(result.message()).ends_with("\n" + std::to_string(first) + " passed, 0 failed\n"))
      << result.message();
}

TEST(InATest, AProbeThatNoSeedReachesFailsTheRun) {
  const testing::AssertionResult result =
      passes(node_that_runs([](Simulation&, io::Process&) {}),
             {"--seeds", "1", "--extend-to", "3", "--require", "probe.never"});
  EXPECT_FALSE(result);
  EXPECT_TRUE(std::string(result.message()).ends_with("\n3 passed, 0 failed\n"))
      << result.message();
}

TEST(InATest, AnInvalidScenarioAndASecondCallAreRefused) {
  Scenario scenario = node_that_runs([](Simulation&, io::Process&) {});
  scenario.without_faults = {"earthquake"};
  EXPECT_TRUE(std::string(passes(scenario).message()).contains("unknown fault kind 'earthquake'"));
  EXPECT_TRUE(std::string(passes(scenario).message()).contains("calls passes() twice"));
}

}  // namespace
}  // namespace perdure::framework
