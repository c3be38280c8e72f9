// Help texts and descriptions use the standard terms of docs/style.md.
#include <gtest/gtest.h>

#include <algorithm>
#include <cctype>
#include <iterator>
#include <set>
#include <sstream>
#include <string>

#include "faults/catalogue.h"
#include "sim/framework/cli/verb.h"
#include "sim/framework/scenario.h"
#include "sim/framework/scenario_file.h"
#include "sim/framework/scenario_texts.h"
#include "sim/perdure/traffic.h"
#include "sim/tools/mutation/exam.h"
#include "tests/sim/command_line.h"

namespace perdure::sim {
namespace {

// Returns the words of `text` that the style guide replaces, each followed by a space.
std::string dialect_in(std::string_view text) {
  static const std::set<std::string> dialect = [] {
    std::istringstream words(
        "room floor house journey life lives laid plan heir pulse lonely patience question asker "
        "verb rot rotten rotted mend mended dirt wish misfortune weather mishap plant planted "
        "graft "
        "exam twin story stories moment tour tourist sight rehearsal judge rarely debt tell told "
        "hear heard look museum whoever somebody nobody everybody");
    return std::set<std::string>(std::istream_iterator<std::string>(words), {});
  }();
  std::string found;
  std::string word;
  // '_' and '/' belong to a word, so that a name such as bit_rot or tests/plants is one word.
  for (const char c : std::string(text) + " ") {
    if (std::isalpha(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '/') {
      word += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
      continue;
    }
    const bool plural = word.ends_with('s') && dialect.contains(word.substr(0, word.size() - 1));
    if (plural || dialect.contains(word)) found += word + " ";
    word.clear();
  }
  return found;
}

TEST(Wording, TheSearchFindsDialect) {
  EXPECT_EQ(dialect_in("2 Misfortunes, --twins-one-in, bit_rot in fair weather"),
            "misfortunes twins weather ");
}

TEST(Wording, EveryHelpTextIsStandardAndHasAnExample) {
  const CommandResult overview = run_command_line({"--help"});
  EXPECT_EQ(overview.exit_code, 0);
  EXPECT_EQ(dialect_in(overview.out), "");
  std::vector entries = {cli::mutate_subcommand(), cli::traffic_subcommand()};
  entries.insert(entries.end(), cli::verbs().begin(), cli::verbs().end());
  for (const cli::VerbEntry& entry : entries) {
    if (entry.story.empty()) continue;  // internal
    const std::string name(entry.name);
    const CommandResult help = run_command_line({name, "--help"});
    EXPECT_TRUE(overview.out.contains("\n  " + name + " ")) << name;
    EXPECT_EQ(dialect_in(help.out), "") << name;
    const std::size_t examples = std::min(help.out.find("\nExamples:\n"), help.out.size());
    EXPECT_TRUE(help.out.substr(examples).contains("perdure-sim " + name + " ")) << help.out;
  }
}

TEST(Wording, DescriptionsOfScenariosAndFaultsAreStandard) {
  EXPECT_EQ(dialect_in(run_command_line({"run", "--scenario", "list"}).out), "");
  for (const Scenario& scenario : scenarios()) {
    EXPECT_EQ(dialect_in(scenario.story), "") << scenario.name;
  }
  for (const faults::Entry& fault : faults::catalogue()) {
    EXPECT_EQ(dialect_in(fault.story), "") << fault.name;
  }
}

TEST(Wording, CommentsOfScenarioFilesAreStandard) {
  ASSERT_FALSE(scenario_texts().empty());
  for (const ScenarioText& file : scenario_texts()) {
    std::istringstream lines{std::string(file.text)};
    for (std::string line; std::getline(lines, line);) {
      if (!line.starts_with('#')) continue;
      EXPECT_EQ(dialect_in(line), "") << file.name;
    }
  }
}

}  // namespace
}  // namespace perdure::sim
