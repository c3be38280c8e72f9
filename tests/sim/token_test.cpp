#include "sim/framework/cli/token.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "sim/framework/cli/one_seed.h"
#include "sim/framework/scenario_file.h"
#include "tests/sim/command_line.h"

namespace perdure::sim::cli {
namespace {

constexpr std::string_view one_commit = "af70091c2d3e", other_commit = "0123456789ab";

Token token_from(std::string_view source) {
  return *Token::from_text("S2-" + std::string(source) + "-3fa2c1d0-log/torn-tail-77");
}

TEST(CommitToken, NamesTheCommitTheDigestAndTheRun) {
  const Token token = token_from(one_commit);
  EXPECT_EQ(token.source, one_commit);
  EXPECT_EQ(token.digest, "3fa2c1d0");
  EXPECT_EQ(token.scenario, "log/torn-tail");
  EXPECT_EQ(token.seed, 77U);
  for (const char* text : {"S2-af70091c2d3e-3fa2c1d0-a-b-1", "S2-af70091c2d3e.modified-none-a-1",
                           "S2-unknown-3fa2c1d0-a-1", "S2-af70091c2d3e.7c1e-3fa2c1d0-a-1",
                           "S2-af70091c2d3e.modified.7c1e-none-a-1", "S2-unknown.7c1e-none-a-1"}) {
    EXPECT_EQ(Token::from_text(text).value().text(), text);
  }
  for (const char* text : {"S2-af70091c2d3e-a-1", "S2-main-3fa2c1d0-a-1", "S2-unknown-none-a"}) {
    EXPECT_FALSE(Token::from_text(text)) << text;
  }
}

TEST(CommitToken, OfAnotherCommitSaysWhichToCheckOut) {
  EXPECT_TRUE(check_source(token_from(one_commit), one_commit));
  EXPECT_TRUE(check_source(token_from(one_commit), "af70091c2d3e.modified"));
  EXPECT_TRUE(check_source(token_from(one_commit), "unknown"));
  EXPECT_TRUE(check_source(token_from("unknown"), one_commit));
  const Result<void> refused = check_source(token_from("af70091c2d3e.modified"), other_commit);
  ASSERT_FALSE(refused);
  EXPECT_TRUE(refused.error().detail.contains("`git checkout af70091c2d3e`"));
  EXPECT_TRUE(refused.error().detail.contains("uncommitted changes"));
  const Result<void> former = check_source(*Token::from_text("S1-00000000-a-1"), one_commit);
  ASSERT_FALSE(former);
  EXPECT_TRUE(former.error().detail.contains("earlier release"));
}

TEST(CommitToken, ADifferentRunIsNondeterminismOnlyIfTheCodeIsTheSame) {
  const Token token = token_from(one_commit);
  EXPECT_TRUE(
      compare_with_token(token, "3fa2c1d099", other_commit, true).text.contains("identical"));
  EXPECT_TRUE(compare_with_token(token, "00", one_commit, true).is_nondeterminism);
  EXPECT_FALSE(compare_with_token(token, "00", one_commit, false).is_nondeterminism);
  EXPECT_FALSE(compare_with_token(token, "00", other_commit, true).is_nondeterminism);
  EXPECT_FALSE(compare_with_token(token, "00", "af70091c2d3e.modified", true).is_nondeterminism);
  EXPECT_FALSE(compare_with_token(token_from("unknown"), "00", "unknown", true).is_nondeterminism);
}

TEST(CommitToken, FromOtherLibrariesIsExplained) {
  Token token = token_from("af70091c2d3e." + libraries_id());
  EXPECT_EQ(token.source, one_commit);
  EXPECT_EQ(token.libraries, Token::of_run("a", 1, "").libraries);
  EXPECT_TRUE(compare_with_token(token, "00", one_commit, true).is_nondeterminism);

  token.libraries = token.libraries == "0000" ? "0001" : "0000";
  const Comparison other = compare_with_token(token, "00", one_commit, true);
  EXPECT_FALSE(other.is_nondeterminism);
  EXPECT_TRUE(other.text.contains("other versions of its libraries. This one has RocksDB "))
      << other.text;
  EXPECT_TRUE(compare_with_token(token, "3fa2c1d099", one_commit, true).text.contains("identical"));
}

TEST(CommitToken, AFailedReplayLeadsWithTheFindingAndStaysShort) {
  const std::string scenario = "journal_answers_before_sync";
  const Verdict verdict = run(*open_plan(scenario), {.seed = 1});
  const std::string token = Token::of_run(scenario, 1, verdict.digest).text();
  const CommandResult brief = run_command_line({"replay", token});
  EXPECT_EQ(brief.exit_code, 1);
  EXPECT_TRUE(brief.out.contains("seed 1\nfailed: acked-is-durable")) << brief.out;
  EXPECT_TRUE(brief.out.contains("this run is identical")) << brief.out;
  EXPECT_LE(std::ranges::count(brief.out, '\n'), 26);
  EXPECT_GT(std::ranges::count(run_command_line({"replay", token, "--verbose"}).out, '\n'), 60);
}

}  // namespace
}  // namespace perdure::sim::cli
