// Checks every --help page of the perdure command, and its usage errors.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <iomanip>
#include <regex>
#include <sstream>
#include <string>
#include <vector>

#include "net/options.h"

namespace perdure::net::help_test {
namespace {

using Words = std::vector<std::string>;

// Parses a command line that starts with "perdure".
Result<Command> parse(const std::string& command_line) {
  std::istringstream stream(command_line);
  Words words;
  for (std::string word; stream >> std::ws >> std::quoted(word, stream.peek() == '"' ? '"' : '\'');)
    words.push_back(word);
  words.erase(words.begin());
  return parse_command(words, {}, "1.2.3");
}

std::string output_of(const std::string& command_line) {
  return std::get<Print>(parse(command_line).value()).text;
}

std::string error_of(const std::string& command_line) {
  const Result<Command> command = parse(command_line);
  return command ? "accepted" : command.error().detail;
}

// Returns the entries of the section whose heading starts with `heading`, without indentation.
Words section(const std::string& page, const std::string& heading) {
  Words entries;
  const std::size_t start = page.find("\n\n" + heading);
  if (start == std::string::npos) return entries;
  std::istringstream lines(page.substr(page.find('\n', start + 2) + 1));
  for (std::string line; std::getline(lines, line) && !line.empty();) {
    if (!line.starts_with("   ")) entries.push_back(line.substr(2));
  }
  return entries;
}

// Returns "perdure" and every subcommand that its help pages lead to.
Words all_commands() {
  Words commands = {"perdure"};
  for (std::size_t i = 0; i < commands.size(); ++i) {
    for (const std::string& entry : section(output_of(commands[i] + " --help"), "Subcommands")) {
      commands.push_back(commands[i] + " " + entry.substr(0, entry.find(' ')));
    }
  }
  return commands;
}

// Returns the first word in `text` that docs/style.md replaces by a standard term, or "".
std::string nonstandard_term(const std::string& text) {
  static const std::regex terms(
      R"(\b(rooms?|floors?|houses?|journeys?|life|lives|(lay|lays|laid) down|plans?|heirs?|pulse|)"
      R"(lonely|patience|questions?|askers?|verbs?|rot|rotten|mends?|dirt|wish(es)?|misfortunes?|)"
      R"(weather|mishaps?|plants?|grafts?|exams?|twins?|story|moments?|tours?|tourists?|sights?|)"
      R"(rehearsals?|judges?|debts?|tells?|told|hears?|heard|looks?|who|whom|whoever|somebody|)"
      R"(nobody|anew)\b)",
      std::regex::icase);
  std::smatch found;
  return std::regex_search(text, found, terms) ? found.str() : "";
}

TEST(Help, LeadsToEverySubcommand) {
  EXPECT_EQ(output_of("perdure help"), output_of("perdure --help"));
  const Words commands = all_commands();
  for (const char* expected : {"perdure serve", "perdure cluster metadata put", "perdure log bench",
                               "perdure snapshot restore", "perdure sql"}) {
    EXPECT_NE(std::ranges::find(commands, expected), commands.end()) << expected;
  }
}

TEST(Help, EveryCommandHasItsOwnExampleAndEveryExampleParses) {
  for (const std::string& command : all_commands()) {
    const std::string page = output_of(command + " --help");
    EXPECT_TRUE(page.contains("\nUsage: " + command)) << page;
    const Words examples = section(page, "Example");
    EXPECT_FALSE(examples.empty()) << command;
    for (const std::string& example : examples) {
      EXPECT_TRUE((example + " ").starts_with(command + " ")) << command << ": " << example;
      EXPECT_EQ(error_of(example), "accepted") << example;
    }
  }
}

TEST(Help, UsesStandardTerms) {
  EXPECT_EQ(nonstandard_term("Whoever the plan likes leads it."), "Whoever");
  EXPECT_EQ(nonstandard_term("Tells about settings."), "Tells");
  for (const std::string& command : all_commands()) {
    EXPECT_EQ(nonstandard_term(output_of(command + " --help")), "") << command;
  }
  EXPECT_EQ(nonstandard_term(output_of("perdure config --markdown")), "");
  std::string sql = output_of("perdure sql --markdown");
  constexpr std::string_view sql_function = "`floor`";
  sql.erase(sql.find(sql_function), sql_function.size());
  EXPECT_EQ(nonstandard_term(sql), "");
}

TEST(Help, FitsInOneHundredColumns) {
  for (const std::string& command : all_commands()) {
    std::istringstream lines(output_of(command + " --help"));
    for (std::string line; std::getline(lines, line);) EXPECT_LE(line.size(), 100U) << line;
  }
}

// The scripts in tests/cluster check that both names have the same effect.
TEST(Help, FormerFlagNamesAreAcceptedButNotShown) {
  struct Renamed {
    std::string command, current, former;
  };
  for (const Renamed& flag : std::vector<Renamed>{
           {.command = "perdure log dump --partition 0", .current = "--limit", .former = "--most"},
           {.command = "perdure log bench", .current = "--dir", .former = "--folder"},
           {.command = "perdure cluster nodes", .current = "--interval", .former = "--every"}}) {
    const std::string page = output_of(flag.command + " --help");
    EXPECT_TRUE(page.contains(flag.current)) << page;
    EXPECT_FALSE(page.contains(flag.former)) << page;
    EXPECT_EQ(error_of(flag.command + " " + flag.current + " 5"), "accepted");
    EXPECT_EQ(error_of(flag.command + " " + flag.former + " 5"), "accepted");
  }
}

TEST(UsageError, NamesTheArgumentAndTheHelpPage) {
  EXPECT_EQ(error_of("perdure serv"),
            "unknown subcommand 'serv' (closest match: serve); see 'perdure --help'");
  EXPECT_EQ(error_of("perdure cluster statsu --json"),
            "unknown subcommand 'statsu' (closest match: status); see 'perdure cluster --help'");
  EXPECT_EQ(error_of("perdure cluster metadata"),
            "missing subcommand; see 'perdure cluster metadata --help'");
  EXPECT_EQ(error_of("perdure log dump --partiton=3"),
            "unknown flag --partiton (closest match: --partition); see 'perdure log dump --help'");
  EXPECT_EQ(error_of("perdure log dump"), "--partition is required; see 'perdure log dump --help'");
  EXPECT_EQ(error_of("perdure serve --shards"),
            "--shards needs a value; see 'perdure serve --help'");
  EXPECT_EQ(error_of("perdure log dump --partition x"),
            "invalid value: --partition = x; see 'perdure log dump --help'");
  EXPECT_EQ(error_of("perdure cluster drain n2 n3"),
            "unexpected argument 'n3'; see 'perdure cluster drain --help'");
}

}  // namespace
}  // namespace perdure::net::help_test
