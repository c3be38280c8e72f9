#include "host/input/arguments.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cctype>
#include <cstdio>
#include <vector>

#include "host/input/variables.h"

namespace perdure::host {
namespace {

constexpr auto free_text_placeholders =
    std::to_array<std::string_view>({"BODY", "COMMAND", "QUERY", "REQUEST", "SQL", "TEXT"});
constexpr auto secret_placeholders = std::to_array<std::string_view>({"HEADER"});
constexpr auto number_placeholders = std::to_array<std::string_view>({"N", "LSN", "SECONDS"});

bool has_placeholder(const CLI::Option& option, std::span<const std::string_view> placeholders) {
  // CLI11 appends the descriptions of validators to the type name, each after a colon.
  const std::string name = option.nonpositional() ? option.get_type_name() : option.get_name();
  return std::ranges::count(placeholders, name.substr(0, name.find_first_of(":."))) != 0;
}

// A subcommand may pass a flag on to its parents.
const CLI::Option* find_flag(const CLI::App& command, const std::string& name) {
  if (!name.starts_with('-')) return nullptr;
  if (const CLI::Option* const own = command.get_option_no_throw(name)) return own;
  return command.get_parent() == nullptr ? nullptr : find_flag(*command.get_parent(), name);
}

bool looks_like_flag(const CLI::App& command, const std::string& word) {
  const std::string name = word.substr(0, word.find('='));
  if (word == "--" || is_long_flag(word) || find_flag(command, name) != nullptr) return true;
  // A word processor turns two hyphens into a dash.
  return std::ranges::any_of(std::array{"-", "–", "—"}, [&](std::string_view dash) {
    return name.starts_with(dash) && find_flag(command, "--" + name.substr(dash.size())) != nullptr;
  });
}

std::unexpected<Error> missing_value(const CLI::App& command, const std::string& flag,
                                     const std::string& next_flag = "") {
  std::string path;
  for (const CLI::App* each = &command; each != nullptr; each = each->get_parent()) {
    path.insert(0, each->get_name() + " ");
  }
  std::string message = flag + " needs a value";
  if (!next_flag.empty()) {
    message += ", but is followed by " + next_flag + " (if that is the value, write " + flag + "=" +
               next_flag + ")";
  }
  return fail(Code::invalid, message + "; see '" + path + "--help'");
}

Result<void> check_flags_have_values(const CLI::App& app, std::span<const std::string> words) {
  const CLI::App* command = &app;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    const auto named =
        command->get_subcommands([&word](const CLI::App* each) { return each->check_name(word); });
    if (!named.empty()) command = named.front();
    const std::string name = word.substr(0, word.find('='));
    const CLI::Option* const flag = find_flag(*command, name);
    if (flag == nullptr || flag->get_items_expected_min() == 0) continue;
    if (word == name + '=') return missing_value(*command, name);  // CLI11 takes the next word.
    if (word != name || i + 1 == words.size()) continue;
    const std::string& value = words[++i];
    if (looks_like_flag(*command, value)) {
      return missing_value(*command, flag->get_name(), value.substr(0, value.find('=')));
    }
    if (value.empty() && has_placeholder(*flag, number_placeholders)) {
      return missing_value(*command, name);
    }
  }
  return {};
}

// A program runs its hidden subcommands itself, with values that it has checked.
bool is_internal(const CLI::App& command) { return command.get_group().empty(); }

Result<void> check_values(const CLI::App& command, VariableCheck& variables) {
  if (is_internal(command)) return {};
  for (const CLI::Option* const option : command.get_options()) {
    if (has_placeholder(*option, free_text_placeholders)) continue;
    for (const std::string& value : option->results()) {
      if (has_placeholder(*option, secret_placeholders)) {
        variables.warn_of_secrets(option->get_name(), value);
      } else {
        TRY_VOID(variables.check(option->get_name(), value));
      }
    }
  }
  for (const CLI::App* const inner : command.get_subcommands())
    TRY_VOID(check_values(*inner, variables));
  return {};
}

}  // namespace

bool is_long_flag(std::string_view word) {
  const std::string_view name = word.substr(0, word.find('='));
  return name.size() > 2 && name.starts_with("--") &&
         std::ranges::none_of(name.substr(0, name.find_last_not_of(" \t\r\n")),
                              [](unsigned char c) { return std::isspace(c) != 0; });
}

Result<void> parse_arguments(CLI::App& app, std::span<const std::string> words,
                             std::span<const std::string> environment) {
  TRY_VOID(check_flags_have_values(app, words));
  std::vector<std::string> backwards(words.rbegin(), words.rend());  // as CLI11 takes them
  VariableCheck variables(environment);
  try {
    app.parse(backwards);
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() != 0) TRY_VOID(check_values(app, variables));  // the likelier cause
    throw;
  }
  TRY_VOID(check_values(app, variables));
  for (const CLI::App* const command : app.get_subcommands()) {
    if (is_internal(*command)) continue;
    // A subcommand that takes the server's settings checks the environment together with those.
    if (command->get_name() == "config" || find_flag(*command, "--config") != nullptr) continue;
    for (const std::string& entry : environment) {
      if (entry.starts_with("PERDURE_") || is_shared_variable(entry)) variables.warn_of(entry);
    }
  }
  for (const std::string& warning : variables.warnings()) {
    std::fprintf(stderr, "warning: %s\n", warning.c_str());
  }
  return {};
}

}  // namespace perdure::host
