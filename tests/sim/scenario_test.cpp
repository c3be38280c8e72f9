#include "sim/framework/scenario.h"

#include <gtest/gtest.h>

#include "sim/framework/cli/result.h"
#include "sim/framework/cli/token.h"
#include "sim/framework/scenario_file.h"
#include "sim/framework/system.h"

namespace perdure::sim {
namespace {

class ScenariosAtSeed : public testing::TestWithParam<std::uint64_t> {};
INSTANTIATE_TEST_SUITE_P(First, ScenariosAtSeed, testing::Values(3));

TEST_P(ScenariosAtSeed, HonestOnesPassAndRepeat) {
  const std::uint64_t seed = GetParam();
  for (const Scenario& scenario : scenarios()) {
    if (!scenario.must_find.empty()) continue;
    const Verdict once = scenario.run({.seed = seed});
    ASSERT_TRUE(once.passed()) << scenario.name << " " << seed << ": " << once.finding->check << " "
                               << once.finding->detail;
    // Telling the story changes nothing of it.
    trace::Story story;
    const Verdict again = scenario.run({.seed = seed, .story = &story});
    EXPECT_EQ(once.digest, again.digest);
    EXPECT_EQ(once.events, again.events);
    EXPECT_GT(story.size(), once.events);
  }
}

TEST(Scenarios, PlantedBugsAreFoundWithin100Seeds) {
  for (const Scenario& scenario : scenarios()) {
    if (scenario.must_find.empty()) continue;
    if (scenario.must_find == "harness.nondeterminism") continue;  // twins find it: doctor
    bool found = false;
    for (std::uint64_t seed = 1; seed <= 100 && !found; ++seed) {
      const Verdict verdict = scenario.run({.seed = seed});
      found = verdict.finding && verdict.finding->check == scenario.must_find;
    }
    EXPECT_TRUE(found) << scenario.name;
  }
}

TEST(Scenarios, AnExplicitScheduleReplacesTheDrawnOne) {
  const Scenario& scenario = scenarios().front();
  const Verdict none = scenario.run({.seed = 5, .schedule = faults::Schedule()});
  EXPECT_TRUE(none.passed());
  EXPECT_NE(none.drawn.find(" 0 scheduled faults"), std::string::npos) << none.drawn;
}

// A wall clock that was ahead for a while and is set right again: requests with ids of the
// right time come from before what the partition has seen, and must count all the same.
// Found as seed 1380, whose awakeable nobody could resolve any more.
TEST(Scenarios, AClockThatWasAheadShutsNobodyOut) {
  const Scenario& scenario = *find_scenario("single_node");
  const faults::Schedule schedule = {
      {.at = std::chrono::seconds(3),
       .fault = faults::ClockStep{.host = "n1", .by = std::chrono::minutes(40)}},
      {.at = std::chrono::seconds(12),
       .fault = faults::ClockStep{.host = "n1", .by = -std::chrono::minutes(39)}}};
  std::uint64_t renamed = 0;
  for (std::uint64_t seed = 1; seed <= 12 || (renamed == 0 && seed <= 60); ++seed) {
    const Verdict verdict = scenario.run({.seed = seed, .schedule = schedule});
    EXPECT_TRUE(verdict.passed()) << seed << ": " << verdict.finding->check << " "
                                  << verdict.finding->detail;
    const auto mark = verdict.marks.find("ingress.request.renamed");
    if (mark != verdict.marks.end()) renamed += mark->second;
  }
  EXPECT_GT(renamed, 0U);  // or it has shown nothing
}

TEST(Servers, OfEveryKindHaveTheirShareOfAnyPeriodOfSeeds) {
  std::uint64_t period = 0;
  for (const Scenario& scenario : scenarios())
    period += static_cast<std::uint64_t>(share_of_seeds(scenario.name));
  for (const std::uint64_t from : {1, 77'013}) {
    std::map<std::string, int> seeds;
    for (std::uint64_t seed = from; seed < from + period; ++seed) {
      ++seeds[scenario_of_seed(std::string(default_scenario()), seed)];
    }
    for (const Scenario& scenario : scenarios()) {
      const bool of_servers = !scenario.name.starts_with("journal");
      const bool covered_by_generator =
          scenario.name == "scoped_objects" || scenario.name.starts_with("expiring_");
      const bool is_swept = std::ranges::count(system_under_test().procedures, scenario.name) > 0;
      EXPECT_EQ(seeds.contains(std::string(scenario.name)),
                of_servers && !covered_by_generator && !is_swept)
          << scenario.name;
    }
    EXPECT_EQ(seeds["cluster"], share_of_seeds("cluster"));
  }
  EXPECT_EQ(scenario_of_seed("journal", 5), "journal");
}

TEST(Servers, ASeedIsTheSameRunByEitherName) {
  const auto any = open_plan(std::string(every_server));
  ASSERT_TRUE(any);
  const std::string kind = scenario_of_seed(any->name, 20);
  const Verdict verdict = run(*any, {.seed = 20, .keep_plan = true});
  EXPECT_EQ(verdict.digest, run(*open_plan(kind), {.seed = 20}).digest);
  EXPECT_EQ(verdict.plan->kind, kind);
}

TEST(Token, NamesARunAndBack) {
  const cli::Token token = {.build = "12ab", .scenario = "journal", .seed = 77120};
  EXPECT_EQ(token.text(), "S1-12ab-journal-77120");
  const auto back = cli::Token::from_text(token.text());
  ASSERT_TRUE(back);
  EXPECT_EQ(back->seed, 77120U);
  EXPECT_EQ(back->scenario, "journal");
  for (const char* bad : {"", "S1", "S1-a", "S1-a-b", "S1-a-b-x", "S2-a-b-1", "S1-a-b-1x"}) {
    EXPECT_FALSE(cli::Token::from_text(bad)) << bad;
  }
}

TEST(Result, CrossesAPipeAsOneLine) {
  cli::SeedResult result = {.seed = 7,
                            .scenario = "journal",
                            .outcome = cli::Outcome::failed,
                            .check = "acked-is-durable",
                            .subject = "value",
                            .detail = "two\nlines \"quoted\"",
                            .digest = "00ff",
                            .marks = {{"journal.recovered", 3}}};
  const std::string line = cli::to_json(result);
  EXPECT_EQ(line.find('\n'), line.npos);
  const auto back = cli::from_json(line);
  ASSERT_TRUE(back);
  EXPECT_EQ(back->detail, result.detail);
  EXPECT_EQ(back->scenario, "journal");
  EXPECT_EQ(back->outcome, cli::Outcome::failed);
  EXPECT_EQ(back->marks.at("journal.recovered"), 3U);
}

// `run` fails if no seed reaches the probe, so the scenario cannot miss its branch unnoticed.
TEST(Scenarios, EveryRegressionScenarioRequiresAProbe) {
  std::size_t regressions = 0;
  for (const Plan& plan : all_plans()) {
    if (!plan.name.starts_with("found/")) continue;
    ++regressions;
    const auto is_probe = [](const std::string& mark) { return mark.starts_with("probe."); };
    EXPECT_TRUE(std::ranges::any_of(plan.reaches, is_probe))
        << plan.name << ": put a PROBE on the branch that it guards, and name it in `reaches`";
  }
  EXPECT_GT(regressions, 0U);
}

}  // namespace
}  // namespace perdure::sim
