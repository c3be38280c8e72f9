#include "sim/framework/cli/self.h"

#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <iomanip>
#include <sstream>

namespace perdure::sim::cli {
namespace {

constexpr const char* subcommand_variable = "PERDURE_SIM";

bool needs_quotes(std::string_view word) {
  constexpr std::string_view plain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+,-./:=@_";
  return word.empty() || word.find_first_not_of(plain) != std::string_view::npos;
}

std::string shell_quoted(std::string_view word) {
  if (!needs_quotes(word)) return std::string(word);
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? std::string(R"('\'')") : std::string(1, c);
  return quoted + "'";
}

std::string variable_of(const std::vector<std::string>& arguments) {
  std::ostringstream text;
  for (const std::string& word : arguments) {
    if (&word != &arguments.front()) text << ' ';
    if (needs_quotes(word)) {
      text << std::quoted(word);
    } else {
      text << word;
    }
  }
  return text.str();
}

}  // namespace

Self& self() {
  static Self instance;
  return instance;
}

bool is_under_debugger() {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word;) {
    if (word == "TracerPid:") return status >> word && word != "0";
  }
  return false;
}

std::string command_text(const std::vector<std::string>& arguments) {
  std::string text = shell_quoted(self().name);
  if (self().test_argument.empty()) {
    for (const std::string& word : arguments) text += " " + shell_quoted(word);
    return text;
  }
  return std::string(subcommand_variable) + "=" + shell_quoted(variable_of(arguments)) + " " +
         text + " " + shell_quoted(self().test_argument);
}

void exec_subcommand(const std::string& executable, const std::vector<std::string>& arguments) {
  std::vector<std::string> words = {self().name};
  if (self().test_argument.empty()) {
    words.insert(words.end(), arguments.begin(), arguments.end());
  } else {
    ::setenv(subcommand_variable, variable_of(arguments).c_str(), 1);
    words.push_back(self().test_argument);
  }
  std::vector<char*> pointers;
  pointers.reserve(words.size() + 1);
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  ::execv(executable.c_str(), pointers.data());
  std::_Exit(127);
}

std::optional<std::vector<std::string>> arguments_from_environment() {
  const char* const value = std::getenv(subcommand_variable);
  if (value == nullptr || *value == '\0') return std::nullopt;
  std::vector<std::string> arguments;
  std::istringstream text(value);
  for (std::string word; text >> std::quoted(word);) arguments.push_back(word);
  return arguments;
}

}  // namespace perdure::sim::cli
