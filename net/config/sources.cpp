#include "net/config/sources.h"

#include <algorithm>
#include <cctype>
#include <vector>

#include "engine/wire/values.h"
#include "host/input/variables.h"
#include "net/config/env_file.h"
#include "net/config/restate.h"
#include "net/config/text_file.h"
#include "net/config/toml_file.h"
#include "net/memory/setting.h"

namespace perdure::net {
namespace {

constexpr std::string_view variable_prefix = "PERDURE_";

std::vector<std::string> option_names() {
  std::vector<std::string> names = {"config"};
  for (const Option& option : all_options()) names.push_back(option.name);
  return names;
}

// Kubernetes sets these in every pod of a namespace that has a Service called "perdure".
bool is_of_a_service(std::string_view variable, std::string_view entry) {
  return variable.ends_with("_SERVICE_HOST") || variable.contains("_SERVICE_PORT") ||
         variable.contains("_PORT_") || (variable.ends_with("_PORT") && entry.contains("://"));
}

// Compose files and Helm charts pass on a variable that is not set as an empty one.
bool means_unset(const std::string& name, std::string_view text) {
  if (!wire::bare_value(text).empty()) return false;
  const Option* const option = find_option(name);
  Settings scratch;
  return option == nullptr || !option->set(scratch, text);
}

Result<GivenValues> from_environment(std::span<const std::string> environment) {
  std::map<std::string, std::string> names;
  std::vector<std::string> variables;
  for (const std::string& name : option_names()) {
    variables.push_back(variable_of(name));
    names[variables.back()] = name;
  }
  GivenValues values;
  for (const std::string& entry : environment) {
    if (!entry.starts_with(variable_prefix)) continue;
    const std::string variable = entry.substr(0, entry.find('='));
    if (!names.contains(variable)) {
      if (is_of_a_service(variable, entry) || variable == host::literal_values_variable) continue;
      return fail(Code::invalid, "unknown environment variable " + variable +
                                     " (closest match: " + nearest(variable, variables) + ")");
    }
    const std::string text = entry.substr(std::min(entry.size(), variable.size() + 1));
    if (means_unset(names[variable], text)) continue;
    values[names[variable]] = {.origin = variable, .text = text};
  }
  return values;
}

// Finds the setting that a key of the file names: "data-dir", "data_dir", "dataDir", "tls.cert",
// or with the heading of the reference, "server.data-dir".
const Option* option_of_key(std::string_view key) {
  const auto squeezed = [](std::string_view text) {
    std::string word = wire::keyword_of(text);
    std::erase_if(word, [](char c) { return c == '-' || c == '.'; });
    return word;
  };
  const std::string wanted = squeezed(key);
  for (const Option& option : all_options()) {
    const std::string name = squeezed(option.name);
    if (wanted == name || (key.contains('.') && wanted == squeezed(option.section) + name)) {
      return &option;
    }
  }
  return nullptr;
}

// Turns the keys of `replication = { node = 3, zone = 2 }` back into one value.
void join_replication(std::vector<TomlEntry>& entries) {
  std::string scopes;
  std::erase_if(entries, [&scopes](const TomlEntry& entry) {
    const std::size_t dot = entry.key.rfind('.');
    const Option* const table = option_of_key(entry.key.substr(0, dot));
    if (dot == std::string::npos || table == nullptr || table->name != "replication") return false;
    scopes.append(scopes.empty() ? "" : ", ").append(entry.key.substr(dot + 1));
    scopes.append(": ").append(entry.text.value_or(""));
    return true;
  });
  if (!scopes.empty()) entries.push_back({.key = "replication", .text = "{" + scopes + "}"});
}

std::string unknown_key(const std::string& path, const std::string& key,
                        const std::vector<TomlEntry>& entries) {
  const std::string hint = restate_file_hint(entries);
  if (!hint.empty()) {
    return "unknown setting '" + key + "'. " + hint + "Run 'perdure config translate " + path +
           "' to convert the file.";
  }
  std::string name = wire::keyword_of(key);
  std::ranges::replace(name, '.', '-');
  return "unknown setting '" + key + "' (closest match: " + nearest(name, option_names()) + ")";
}

// The file is no environment: libraries would not see its other variables.
Result<GivenValues> from_env_file(const std::string& path, const std::string& text) {
  const std::string place = "configuration file '" + path + "': ";
  const auto entries = parse_env_file(text);
  if (!entries) return fail(Code::invalid, place + entries.error().detail);
  GivenValues values;
  for (const auto& [number, entry, is_literal] : *entries) {
    const std::string line = "line " + std::to_string(number) + ": ";
    if (!entry.starts_with(variable_prefix) || entry.starts_with("PERDURE_CONFIG=") ||
        entry.starts_with(host::literal_values_variable)) {
      return fail(Code::invalid,
                  place + line + entry.substr(0, entry.find('=')) +
                      (entry.starts_with("RESTATE_")
                           ? " is Restate's; run 'perdure config translate' to convert the file"
                           : " has no effect in this file; set it in the environment"));
    }
    const Result<GivenValues> given = from_environment(std::span(&entry, 1));
    if (!given) return fail(Code::invalid, place + line + given.error().detail);
    const std::string origin = (path + ": ").append(line);
    for (const auto& [name, value] : *given)
      values[name] = {
          .origin = origin + value.origin, .text = value.text, .is_literal = is_literal};
  }
  return values;
}

Result<GivenValues> from_file(const std::string& path) {
  const Result<std::string> text = read_text_file(path);
  if (text && is_env_file(path, *text)) return from_env_file(path, *text);
  const auto refuse = [&path](const std::string& why) {
    return fail(Code::invalid, "configuration file '" + path + "': " + why);
  };
  const auto wrong_type = [&refuse](const std::string& key) {
    return refuse("'" + key + "' must be a string, a number, a boolean or an array of these");
  };
  TRY(entries, parse_toml_file(path, text));
  join_replication(entries);
  GivenValues values;
  for (const TomlEntry& entry : entries) {
    const Option* const option = option_of_key(entry.key);
    if (option == nullptr) {
      const std::string table = entry.key.substr(0, entry.key.find('.'));
      const bool has_inner_settings = std::ranges::any_of(
          all_options(), [&](const Option& each) { return each.name.starts_with(table + "-"); });
      if (find_option(table) != nullptr && !has_inner_settings) return wrong_type(table);
      return refuse(unknown_key(path, entry.key, entries));
    }
    if (!entry.text) return wrong_type(entry.key);
    const GivenValue value{.origin = path + ": " + entry.key, .text = *entry.text};
    if (!values.emplace(option->name, value).second) {
      return refuse("'" + option->name + "' is set twice, in different spellings");
    }
  }
  return values;
}

}  // namespace

const Option* find_option(std::string_view name) {
  const auto found = std::ranges::find(all_options(), name, &Option::name);
  return found == all_options().end() ? nullptr : &*found;
}

std::string variable_of(std::string_view name) {
  std::string variable(variable_prefix);
  for (const char c : name) {
    variable += c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  }
  return variable;
}

Result<Serve> resolve_settings(const GivenValues& flags, std::span<const std::string> environment) {
  GivenValues values = flags;  // merge() keeps the values that are already there
  TRY(variables, from_environment(environment));
  values.merge(variables);
  host::VariableCheck unexpanded(environment);
  const auto check = [&](const std::string& name, const GivenValue& value) -> Result<void> {
    if (value.is_literal || flags.contains(name))
      return {};  // Flags are checked as they are parsed.
    return unexpanded.check(value.origin, value.text);
  };
  if (const auto file = values.find("config"); file != values.end()) {
    TRY_VOID(check("config", file->second));
    TRY(written, from_file(file->second.text));
    values.merge(written);
  }
  Serve serve;
  for (const Option& option : all_options()) {
    const auto given = values.find(option.name);
    if (given == values.end()) continue;
    TRY_VOID(check(option.name, given->second));
    const Result<void> set = option.set(serve.settings, given->second.text);
    if (!set) return fail(Code::invalid, given->second.origin + ": " + set.error().detail);
    serve.origins[option.name] = given->second.origin;
  }
  serve.warnings = restate_variable_warnings(environment);
  for (const std::string& entry : environment) {
    if (host::is_shared_variable(entry)) unexpanded.warn_of(entry);
  }
  std::ranges::copy(unexpanded.warnings(), std::back_inserter(serve.warnings));
  TRY_VOID(apply_memory(serve, available_memory()));
  return serve;
}

}  // namespace perdure::net
