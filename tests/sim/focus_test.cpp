#include "sim/framework/focus.h"

#include <gtest/gtest.h>

#include "sim/framework/scenario.h"
#include "sim/framework/scenario_file.h"
#include "sim/framework/system.h"
#include "sim/framework/world/choices.h"

namespace perdure::sim {
namespace {

TEST(Choices, AForcedOneDecidesItsDrawAndNoOther) {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    Choices choices;
    ASSERT_TRUE(choices.force("shape#1", 999));
    Dice plain(seed, "shape"), chosen(seed, "shape");
    chosen.chosen_by(choices.stream("shape"), 2);
    const std::uint64_t first = plain.below(choice_positions);
    plain.next();
    EXPECT_EQ(chosen.below(choice_positions), first);
    EXPECT_EQ(chosen.below(7), 6);
    EXPECT_EQ(chosen.next(), plain.next());
    const std::map<std::string, std::uint64_t> by_chance = {{"shape#0", first}};
    EXPECT_EQ(choices.made_by_chance(), by_chance);
  }
}

TEST(Choices, AMalformedOneIsRefused) {
  for (const char* name : {"shape", "shape#", "shape#x", "shape#1x", "shape#40"})
    EXPECT_FALSE(Choices().force(name, 0)) << name;
  EXPECT_EQ(Choices().force("shape#0", 1000).error().detail,
            "choice 'shape#0' is 1000, but must be below 1000");
}

TEST(FocusTable, AnInvalidLineIsRefused) {
  for (const char* text : {"  a#0 0 5", "m s", "m s 101", "m s 5 6", "m s 5\n  a#0 5 5",
                           "m s 5\n  a#0 0 1001", "m s 5\n  a#0 0"})
    EXPECT_FALSE(parse_focus_table(text)) << text;
}

TEST(Focus, MeetsTheNeedsOfItsTargets) {
  const auto table = parse_focus_table(
      "low s 100\n  a#0 0 300\nhigh s 100\n  a#0 300 1000\nrare s 10\n  b#0 7 8\nother t 100\n");
  ASSERT_TRUE(table);
  std::map<std::string, int> drawn, met;
  for (std::uint64_t seed = 1; seed <= 4000; ++seed) {
    const Focus focus = draw_focus(*table, "s", seed);
    for (const std::string& mark : focus.marks) {
      const auto position = focus.choices.find(mark == "rare" ? "b#0" : "a#0");
      ++drawn[mark];
      if (position == focus.choices.end()) continue;
      met[mark] +=
          mark == "rare" ? position->second == 7 : (position->second < 300) == (mark == "low");
    }
  }
  EXPECT_FALSE(drawn.contains("other"));
  EXPECT_NEAR(drawn["rare"], 300, 60);
  // They contradict each other, so each gets about half of the focused seeds.
  for (const char* mark : {"low", "high"}) EXPECT_NEAR(met[mark], 1500, 150) << mark;
  EXPECT_NEAR(met["rare"], drawn["rare"] * 15.0 / 16, 15);
}

TEST(Focus, TheTableNamesOnlyScenariosOfTheDefaultMix) {
  const auto table = parse_focus_table(system_under_test().focus_table);
  ASSERT_TRUE(table);
  EXPECT_FALSE(table->empty());
  for (const FocusTarget& target : *table)
    EXPECT_GT(share_of_seeds(target.scenario), 0) << target.scenario;
}

TEST(Focus, AScheduleRepeatsItWithoutTheTable) {
  const auto table = parse_focus_table(system_under_test().focus_table).value();
  std::uint64_t seed = 1;
  while (draw_focus(table, "generated", seed).choices.size() < 3) ++seed;
  const Verdict focused = run(*open_plan("generated"), {.seed = seed, .keep_plan = true});
  EXPECT_TRUE(focused.drawn.starts_with("focus on probe."));
  const auto schedule = plan_of_text("schedule", text_of_plan(*focused.plan));
  ASSERT_TRUE(schedule);
  EXPECT_EQ(run(*schedule, {}).digest, focused.digest);
}

}  // namespace
}  // namespace perdure::sim
