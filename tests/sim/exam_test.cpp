// The exam: what a plant may say, and how it gets into a text.
#include <gtest/gtest.h>

#include <array>
#include <bit>
#include <fstream>

#include "sim/tools/mutation/examiner.h"
#include "sim/tools/mutation/graft.h"
#include "sim/tools/mutation/plant.h"
#include "sim/tools/mutation/result.h"
#include "sim/tools/mutation/survey.h"

namespace perdure::sim::exam {
namespace {

constexpr std::string_view good = R"(
# a comment
id: "L12"  class: EASY  expect: "LOG-5"  kind: EXPR
story: "One "
       "too far."
edit { file: "engine/log/chain.cpp"  old: "a\t\"b\"\n"  new: 'it' 's' }
edit: < file: "x.h", old: "\x41\101", new: "" >
)";

std::string refusal(const std::string& text) {
  const auto plant = parse_plant(text);
  return plant ? "accepted" : plant.error().detail;
}

Edit edit(std::string old_text, std::string new_text) {
  return {.file = "a.cpp", .old_text = std::move(old_text), .new_text = std::move(new_text)};
}

TEST(Plant, ReadsAllThatTheFormatAllows) {
  const auto plant = parse_plant(good);
  ASSERT_TRUE(plant) << plant.error().detail;
  EXPECT_EQ(plant->id, "L12");
  EXPECT_EQ(plant->expected_within, Class::easy);
  EXPECT_EQ(plant->story, "One too far.");
  ASSERT_EQ(plant->edits.size(), 2u);
  EXPECT_EQ(plant->edits[0].old_text, "a\t\"b\"\n");
  EXPECT_EQ(plant->edits[0].new_text, "its");
  EXPECT_EQ(plant->edits[1].old_text, "AA");
}

TEST(Plant, RefusesWhatItDoesNotKnow) {
  const std::string text(good);
  const std::vector<std::pair<std::string, std::string>> cases = {
      {text + "storry: \"x\"",
       R"(line 8: Message type "perdure.sim.text.Mutant" has no field named "storry")"},
      {text + "id: \"twice\"", R"(line 8: Non-repeated field "id" is specified multiple times)"},
      {text + "description: \"x\"", "line 4: 'story' is the former name of 'description'"},
      {text + "scenario: [a", "line 8: "},
      {text + "scenario a", "line 8: "},
      {"id: \"a\" kind: EXPR class: EASY", "the required field 'edit' is missing"},
      {"id: \"a", "line 1: Unexpected end of string"},
      {"class: HEAVY", R"(line 1: Unknown enumeration value of "HEAVY")"},
      {"expect: \"a\nb\"\nedit { file: \"../x\" old: \"a\" new: \"b\" }",
       "line 3: invalid file '../x'"},
      {"edit { file: \"x\" }", "line 1: the edit has no 'old' field"},
  };
  for (const auto& [file, error] : cases) EXPECT_EQ(refusal(file).substr(0, error.size()), error);
}

TEST(Plant, AcceptsDescriptionAndRelaxedSyntax) {
  const auto plant = parse_plant(R"(
    id: 08.x-1e; class: "H", kind: ['STMT'] expect: LOG-5
    description: "two
lines \377" story: [];
    scenario [cluster "log/idle", single_node,]
    edit [{ file: a.cpp old: 1 new: +2 } < file: "b.cpp" old: "x" new: "" >]
  )");
  ASSERT_TRUE(plant) << plant.error().detail;
  EXPECT_EQ(plant->id, "08.x-1e");
  EXPECT_EQ(plant->expected_within, Class::hard);
  EXPECT_EQ(plant->kind, PlantKind::statement);
  EXPECT_EQ(plant->expect, "LOG-5");
  EXPECT_EQ(plant->story, "two\nlines \377");
  EXPECT_EQ(plant->scenarios, (std::vector<std::string>{"cluster", "log/idle", "single_node"}));
  ASSERT_EQ(plant->edits.size(), 2U);
  EXPECT_EQ(plant->edits[0].file, "a.cpp");
  EXPECT_EQ(plant->edits[0].new_text, "+2");
  EXPECT_EQ(plant->edits[1].old_text, "x");
}

// What an edit becomes, in a text of which `@` is the place.
Form form(std::string_view around, PlantKind kind, const Edit& edit) {
  std::string text(around);
  text.replace(text.find('@'), 1, edit.old_text);
  return graft_of(1, kind, edit, text).form;
}

TEST(Graft, AnExpressionIsGraftedWhereParenthesesChangeNothing) {
  using enum Form;
  const auto expr = PlantKind::expression;
  EXPECT_EQ(form("if (@) {", expr, edit("a < b", "a <= b")), pure);
  EXPECT_EQ(form("x = @;", expr, edit("base + (n - 1)", "base + n")), pure);
  EXPECT_EQ(form("return @;", expr, edit("a && b", "a")), pure);
  EXPECT_EQ(form("if (x && @) {", expr, edit("a < b", "true")), pure);
  EXPECT_EQ(form("template <class @> {", expr, edit("A", "B")), replacement);
  EXPECT_EQ(form("x = @;", expr, edit("a ? b : c", "b")), pure);
}

// The piece that is put in parentheses, of a text of which `@` is the place.
std::string piece(std::string_view around, const Edit& edit) {
  std::string text(around);
  text.replace(text.find('@'), 1, edit.old_text);
  const Graft graft = graft_of(1, PlantKind::expression, edit, text);
  return std::string(name_of(graft.form)) + ": " + graft.old_text + " -> " + graft.new_text;
}

TEST(Graft, WhatBindsTighterThanItsNeighboursIsTakenAlong) {
  EXPECT_EQ(piece("x = y - @;", edit("z - 1", "z")), "EXPR: y - z - 1 -> y - z");
  EXPECT_EQ(piece("x = @ * 2;", edit("z", "z - 1")), "EXPR: z * 2 -> z - 1 * 2");
  EXPECT_EQ(piece("if (!@) {", edit("a == b", "a")), "EXPR: !a == b -> !a");
  EXPECT_EQ(piece("x = a.@;", edit("front()", "back()")), "EXPR: a.front() -> a.back()");
  EXPECT_EQ(piece("x = @.size();", edit("a", "b")), "EXPR: a.size() -> b.size()");
  EXPECT_EQ(piece("@", edit("if (row.until > at && more) {", "if (row.until < at && more) {")),
            "EXPR: row.until > at -> row.until < at");
}

TEST(Graft, BothSidesAreEvaluatedOnlyIfNeitherHasEffects) {
  const auto expr = PlantKind::expression;
  EXPECT_EQ(form("f(@);", expr, edit("queue.pop()", "queue.back()")), Form::lazy);
  EXPECT_EQ(form("f(@);", PlantKind::statement, edit("a.write(x)", "a.write(y)")), Form::lazy);
}

TEST(Graft, AStatementIsGraftedUnlessItDeclares) {
  using enum Form;
  const auto stmt = PlantKind::statement;
  EXPECT_EQ(form("{ @ }", stmt, edit("x.clear();", "")), branch);
  EXPECT_EQ(form("{ @ }", stmt, edit("if (a) return b;", "")), branch);
  EXPECT_EQ(form("{ @ }", stmt, edit("a = b; c = d * e;", "c = d;")), branch);
  EXPECT_EQ(form("{ @ }", stmt, edit("return Foo{.a = 1};", "return Foo{};")), lazy);
  EXPECT_EQ(form("{ @ }", stmt, edit("TRY(x, f());", "")), replacement);
  EXPECT_EQ(form("{ @ }", stmt, edit("const auto x = 1;", "const auto y = 1;")), replacement);
  EXPECT_EQ(form("{ @ }", stmt, edit("Lsn x = 1;", "Lsn y = 1;")), replacement);
  EXPECT_EQ(form("{ @ }", stmt, edit("const auto x = 1;", "const auto x = 2;")), lazy);
  EXPECT_EQ(form("{ @ }", stmt, edit("std::vector<int> x;", "")), replacement);
  EXPECT_EQ(form("{ @ else b(); }", stmt, edit("if (x) { }", "")), replacement);
  EXPECT_EQ(form("{ x + @ }", stmt, edit("f();", "g();")), lazy);
}

// What is added behind `if (a) return;` is no part of it.
TEST(Graft, AHeadHasOneStatement) {
  EXPECT_EQ(piece("{ if (a) return; @ }", edit("--n;", "clear(); --n;")),
            "STMT: --n; -> clear(); --n;");
  EXPECT_EQ(piece("{ if (a) @ }", edit("b();", "b(); c();")),
            "STMT: if (a) b(); -> if (a) b(); c();");
}

// In front of a label nothing is run: counting there would say "never reached".
TEST(Graft, AReplacementIsCountedOnlyWhereAStatementMayStand) {
  const std::string text = "switch (x) { case a: f(); break; case b: g(); }";
  EXPECT_TRUE(may_be_counted(edit("f();", ""), "if (x) { f(); }"));
  EXPECT_FALSE(may_be_counted(edit("case b: g();", "case b: h();"), text));
  EXPECT_FALSE(may_be_counted(edit("x) {", "y) {"), text));
}

TEST(Graft, ManyStandInOneText) {
  const Graft one = {.number = 1, .form = Form::pure, .at = 2, .old_text = "1", .new_text = "3"};
  const Graft two = {.number = 2, .form = Form::branch, .at = 6, .old_text = "b(2);"};
  EXPECT_EQ(planted("a(1); b(2);", {two, one}, "/x/a.cpp"),
            "#line 1 \"/x/a.cpp\"\n"
            "a((::planted::on(1) ? (::planted::note((1), (3)), (3)) : (1))); "
            "if (::planted::on(2)) { \n} else { b(2);\n}");
  EXPECT_FALSE(overlap(one, two));
  EXPECT_TRUE(overlap(two, {.at = 10, .old_text = ";"}));
}

TEST(Graft, TheSidesOfAConditionMayHaveDifferentTypes) {
  const Graft negated = {
      .number = 1, .form = Form::lazy, .at = 5, .old_text = "p", .new_text = "!p"};
  EXPECT_TRUE(planted(" if (p) f();", {negated}, "a").contains(": (static_cast<bool>(p))"));
  EXPECT_FALSE(planted(" use(p);", {negated}, "a").contains("static_cast"));
}

// An examiner of a program in which only one scenario shows the bug, from that seed on.
PlantResult examined(Class within, std::map<std::string, std::uint64_t>& seeds,
                     const std::string& shows = "log/two", std::uint64_t first = 1) {
  const std::string counters = testing::TempDir() + "exam_test_counters";
  Examiner examiner(
      {.scenarios = {"single_node", "cluster"},
       .files = {"log/one", "log/two", "log/three"},
       .counters = counters},
      [&](const std::filesystem::path&, std::uint32_t plant, const std::string& name,
          std::uint64_t from, std::uint64_t to, std::uint32_t, bool) {
        std::vector<SeedSeen> seen;
        for (std::uint64_t seed = from; seed < to; ++seed) {
          seen.push_back({.seed = seed, .failed = plant > 0 && name == shows && seed >= first});
          if (plant > 0) ++seeds[name];
        }
        return seen;
      });
  const PlantResult result =
      examiner.examine({.id = "x", .expected_within = within}, {.program = "planted", .number = 1});
  std::filesystem::remove(counters);
  return result;
}

TEST(Examiner, LooksAtLastIntoScenarioFiles) {
  std::map<std::string, std::uint64_t> seeds;
  const PlantResult found = examined(Class::medium, seeds);
  EXPECT_EQ(found.verdict, Verdict::found);
  EXPECT_EQ(found.ranges.at(0).scenario, "log/two");
  EXPECT_EQ(seeds["single_node"], 500U);
  EXPECT_EQ(seeds["cluster"], 500U);
  EXPECT_FALSE(seeds.contains("log/three"));
}

TEST(Examiner, LetsServersOfEveryKindTakeTurns) {
  std::map<std::string, std::uint64_t> seeds;
  EXPECT_EQ(examined(Class::medium, seeds, "cluster", 30).ranges.at(0).seed, 30U);
  EXPECT_EQ(seeds["single_node"], 60U);
}

TEST(Examiner, RunsAControlInEveryScenarioThatMayExecuteIt) {
  std::map<std::string, std::uint64_t> seeds;
  EXPECT_EQ(examined(Class::control, seeds).verdict, Verdict::clean);
  EXPECT_EQ(seeds["single_node"] + seeds["cluster"], seeds_of(Class::control));
  EXPECT_EQ(examined(Class::control, seeds, "cluster").verdict, Verdict::false_alarm);
}

TEST(Survey, GivesAMutantOnlyTheSeedsThatExecuteIt) {
  Survey survey;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    survey.add(seed, "cluster", "", {{seed % 5 == 0 ? "mutant.1" : "mutant.12", 1}});
  }
  std::vector<std::uint64_t> given;
  const auto examine = [&](std::uint32_t number, std::uint64_t seeds_max) {
    return survey.examine({}, {.number = number, .form = Form::branch}, seeds_max,
                          [&](const auto& seeds) {
                            std::vector<SeedSeen> seen;
                            for (const std::uint64_t seed : given = seeds)
                              seen.push_back({.seed = seed, .failed = seed >= 15});
                            return seen;
                          });
  };
  EXPECT_EQ(examine(1, 2).verdict, Verdict::missed);
  EXPECT_EQ(given, (std::vector<std::uint64_t>{5, 10}));
  EXPECT_EQ(examine(1, 60).ranges.at(0).seed, 15U);
  EXPECT_EQ(examine(2, 60).gap(), "workload gap");
}

TEST(Examiner, SpendsSeedsWhereTheMutantRunsAndMostWhereItMatters) {
  const std::string counters = testing::TempDir() + "exam_test_weights";
  std::array<std::uint64_t, 2> reached_and_mattered = {};
  Examiner examiner({.seeds_most = 60,
                     .scenarios = {"matters", "runs", "elsewhere"},
                     .counters = counters,
                     .weights = {{"matters", 1}, {"runs", 10}, {"elsewhere", 10}}},
                    [&](const std::filesystem::path&, std::uint32_t, const std::string& name,
                        std::uint64_t from, std::uint64_t to, std::uint32_t, bool) {
                      reached_and_mattered[0] += name != "elsewhere" ? 1U : 0U;
                      reached_and_mattered[1] += name == "matters" ? 1U : 0U;
                      const auto bytes = std::bit_cast<std::array<char, 16>>(reached_and_mattered);
                      std::ofstream(counters, std::ios::binary).write(bytes.data(), bytes.size());
                      std::vector<SeedSeen> seen;
                      for (std::uint64_t seed = from; seed < to; ++seed)
                        seen.push_back({.seed = seed});
                      return seen;
                    });
  const PlantResult result =
      examiner.examine({.id = "x", .expected_within = Class::hard},
                       {.program = "planted", .number = 1, .form = Form::pure, .counted = true});
  std::filesystem::remove(counters);
  const std::map<std::string, std::uint64_t> expected = {
      {"matters", 76}, {"runs", 34}, {"elsewhere", 10}};
  EXPECT_EQ(result.ranges.at(0).seeds_in, expected);
}

PlantResult examine_with_seed_5_ending_in(const std::string& check) {
  Examiner examiner({.seeds_most = 60, .only_scenario = "servers"},
                    [&check](const std::filesystem::path&, std::uint32_t plant, const std::string&,
                             std::uint64_t from, std::uint64_t to, std::uint32_t, bool) {
                      std::vector<SeedSeen> seen;
                      for (std::uint64_t seed = from; seed < to; ++seed) {
                        const bool slow = plant > 0 && seed == 5;
                        seen.push_back({.seed = seed, .failed = slow, .check = slow ? check : ""});
                      }
                      return seen;
                    });
  return examiner.examine({.id = "x", .expected_within = Class::easy},
                          {.program = "planted", .number = 1});
}

TEST(Examiner, CountsASeedThatNeverEndsAsAFinding) {
  EXPECT_EQ(examine_with_seed_5_ending_in("harness.timeout").verdict, Verdict::found);
  EXPECT_EQ(examine_with_seed_5_ending_in("harness.events").verdict, Verdict::found);
}

TEST(Examiner, DoesNotCountACheckerThatGivesUpAsAFinding) {
  const PlantResult result = examine_with_seed_5_ending_in("harness.read-search");
  EXPECT_EQ(result.verdict, Verdict::missed);
  EXPECT_EQ(result.gap(), "timeout of the harness");
  EXPECT_TRUE(table_line(result).ends_with("servers 60")) << table_line(result);
}

TEST(ExamResult, AMissIsClassed) {
  PlantResult result = {.verdict = Verdict::missed, .counted = true};
  EXPECT_EQ(result.gap(), "workload gap");
  result.reached = 7;
  EXPECT_EQ(result.gap(), "fault gap");
  result.mattered = 1;
  EXPECT_EQ(result.gap(), "checker gap");
}

TEST(ExamResult, AnExpectationNamesACheckOrWhatItStandsFor) {
  EXPECT_TRUE(answers_to("acked-is-durable", "acked-is-durable"));
  EXPECT_TRUE(answers_to("acked-is-durable", "LOG-6/2"));
  EXPECT_TRUE(answers_to("liveness.stuck", "LIVE-1 (flap), LIVE-3"));
  EXPECT_FALSE(answers_to("exactly-once", "LOG-2"));
}

}  // namespace
}  // namespace perdure::sim::exam
