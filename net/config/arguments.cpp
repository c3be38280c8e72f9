#include "net/config/arguments.h"

#include <CLI/CLI.hpp>
#include <algorithm>

#include "engine/wire/values.h"
#include "host/input/arguments.h"
#include "net/config/addresses.h"
#include "net/config/sources.h"

namespace perdure::net {
namespace {

bool is_switch(const Option* option) {
  return option != nullptr && option->placeholder == "true|false";
}

bool starts_with_dash(std::string_view word) {
  return word.starts_with('-') || word.starts_with("–") || word.starts_with("—");
}

// True if the shell may have split one value of `option` into several words.
bool has_spaced_values(const Option* option) {
  return option != nullptr &&
         (option->placeholder == "SIZE" || option->placeholder == "DURATION" ||
          option->placeholder == "COPIES" || option->placeholder.ends_with(",..."));
}

// A text that cannot be parsed stays as it is, for CLI11 to refuse.
std::string standard_value(std::string_view type, const std::string& text) {
  const auto number = [&text](const Result<std::uint64_t>& parsed) {
    return parsed ? std::to_string(*parsed) : text;
  };
  if (type == "N" || type == "UINT") return number(wire::integer_value(text));
  if (type == "SIZE" || type == "BYTES") return number(wire::size_value(text));
  if (type == "HOST") return tcp_address(text, node::Options().node_address).value_or(text);
  if (type != "SECONDS" && type != "FLOAT") return text;
  const Result<std::chrono::milliseconds> span = wire::duration_value(text);
  return span ? std::to_string(std::chrono::duration<double>(*span).count()) : text;
}

}  // namespace

std::vector<std::string> standard_arguments(std::span<const std::string> arguments) {
  const bool takes_settings =
      !arguments.empty() &&
      (arguments.front() == "serve" || arguments.front() == "dev" || arguments.front() == "config");
  std::vector<std::string> words;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    if (!host::is_long_flag(argument)) {
      words.push_back(argument);
      continue;
    }
    const std::size_t equals = std::min(argument.find('='), argument.size());
    std::string name = wire::keyword_of(argument.substr(2, equals - 2));
    std::string value = argument.substr(equals);  // with its '='
    const auto word_follows = [&] {
      return i + 1 < arguments.size() && !starts_with_dash(arguments[i + 1]);
    };
    const Option* const option = takes_settings ? find_option(name) : nullptr;
    if (is_switch(option) && value.empty() && !word_follows()) {
      value = "=true";
    } else if (takes_settings && value.empty() && name.starts_with("no-") &&
               is_switch(find_option(name.substr(3)))) {
      name.erase(0, 3);
      value = "=false";
    }
    while (has_spaced_values(option) && word_follows() && !arguments[i + 1].empty()) {
      value.append(value.empty() ? "=" : " ").append(arguments[++i]);
    }
    words.push_back(name.insert(0, "--").append(value));
  }
  return words;
}

void accept_all_spellings(CLI::App& command) {
  for (CLI::Option* const option : command.get_options()) {
    const std::string type_name = option->get_type_name();
    const std::string type = type_name.substr(0, type_name.find(':'));
    option->transform([type](const std::string& text) { return standard_value(type, text); });
  }
  for (CLI::App* const inner : command.get_subcommands([](CLI::App*) { return true; })) {
    accept_all_spellings(*inner);
  }
}

}  // namespace perdure::net
