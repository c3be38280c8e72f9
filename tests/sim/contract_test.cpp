#include <gtest/gtest.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <map>
#include <regex>
#include <set>
#include <sstream>
#include <string>

#include "sim/framework/scenario.h"
#include "sim/framework/scenario_file.h"
#include "sim/perdure/contract/coverage.h"
#include "sim/perdure/contract/workload.h"

namespace perdure::sim::contract {
namespace {

// By the reason why no case sends them.
const std::map<std::string, std::set<std::string>>& unsent_parts() {
  static const std::map<std::string, std::set<std::string>> parts = {
      {"the scenario `serverless` has the fakes of AWS and Google, and checks these",
       {"GoogleIdTokenAuth.audience", "GoogleIdTokenAuth.impersonate_service_account",
        "HttpAuth.GoogleIdToken", "RegisterDeploymentRequest.arn",
        "RegisterDeploymentRequest.assume_role_arn", "RegisterDeploymentRequest.auth"}},
      {"they need those fakes too; tests/e2e sends them to a real server",
       {"ReplaceDeploymentRequest.arn", "ReplaceDeploymentRequest.assume_role_arn",
        "ReplaceDeploymentRequest.auth", "UpdateDeploymentRequest.arn",
        "UpdateDeploymentRequest.assume_role_arn", "UpdateDeploymentRequest.auth"}},
      {"only the server sends these",
       {"message CommandAck", "message InputCommand", "message ProposeRunCompletionAck",
        "message Start"}}};
  return parts;
}

TEST(Contract, SendsEveryRouteParameterFieldAndMessage) {
  Coverage coverage;
  coverage.add_message_types();
  std::set<std::string> listed;
  for (const auto& [reason, parts] : unsent_parts()) listed.insert(parts.begin(), parts.end());
  const auto unsent = [&coverage] {
    std::set<std::string> parts = coverage.known;
    std::erase_if(parts, [&coverage](const auto& part) { return coverage.sent.contains(part); });
    return parts;
  };
  for (std::uint64_t seed = 1; seed <= 60 && (seed == 1 || unsent() != listed); ++seed) {
    const Verdict verdict = run_contract({.seed = seed}, coverage);
    ASSERT_FALSE(verdict.finding) << "seed " << seed << ": " << verdict.finding->detail;
  }
  for (const std::string& part : unsent())
    EXPECT_TRUE(listed.contains(part)) << "no case sends " << part;
  for (const std::string& part : listed)
    EXPECT_TRUE(unsent().contains(part)) << "a case sends " << part;
}

std::string text_of(const std::filesystem::path& file) {
  std::ostringstream text;
  text << std::ifstream(file).rdbuf();
  return text.str();
}

std::set<std::string> anchors_in(const std::filesystem::path& page) {
  std::set<std::string> anchors = {""};
  std::istringstream lines(text_of(page));
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with("##")) continue;
    std::string anchor = "#";
    for (const char letter : line.substr(line.find(' ') + 1)) {
      if (std::isalnum(letter) != 0 || letter == '_')
        anchor += static_cast<char>(std::tolower(letter));
      if (letter == ' ' || letter == '-') anchor += '-';
    }
    anchors.insert(anchor);
  }
  return anchors;
}

TEST(Contract, EveryRuleCitesASectionOfTheManual) {
  const std::filesystem::path root = std::filesystem::path(__FILE__).parent_path() / "../..";
  const std::regex rule(R"(Rule \w+ = \{\s*"([^"#]*)(#[^"]*)?")");
  int rules = 0;
  for (const auto& source : std::filesystem::directory_iterator(root / "sim/perdure/contract")) {
    const std::string text = text_of(source.path());
    for (std::sregex_iterator match(text.begin(), text.end(), rule), end; match != end;
         ++match, ++rules) {
      const std::filesystem::path page = root / "docs/user" / match->str(1);
      EXPECT_TRUE(is_regular_file(page) && anchors_in(page).contains(match->str(2)))
          << match->str();
    }
  }
  EXPECT_GT(rules, 50);
}

}  // namespace
}  // namespace perdure::sim::contract
