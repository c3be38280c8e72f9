#include "net/config/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <vector>

#include "engine/wire/json.h"
#include "engine/wire/values.h"
#include "host/input/variables.h"
#include "net/access/access.h"
#include "net/access/node_credentials.h"
#include "net/config/env_file.h"
#include "net/config/restate.h"
#include "net/config/review.h"
#include "net/config/text_file.h"
#include "net/proxy_settings.h"
#include "net/request_signer.h"
#include "net/secret.h"

namespace perdure::net {
namespace {

// Masks the user and password of a URL, and parameters whose names suggest a credential.
std::string shown_value(const Option& option, const Settings& settings) {
  constexpr std::string_view mask = "***";
  std::string text = option.get(settings);
  const std::size_t scheme = text.find("://");
  if (scheme == std::string::npos && option.placeholder != "URL") return text;
  const std::size_t user = scheme == std::string::npos ? 0 : scheme + 3;
  if (const std::size_t at = text.rfind('@'); at != std::string::npos && at >= user) {
    text.replace(user, at - user, mask);
  }
  for (std::size_t at = text.find('?'); at != std::string::npos; at = text.find('&', at + 1)) {
    const std::size_t end = std::min(text.find('&', at + 1), text.size());
    const std::size_t equals = std::min(text.find('=', at), end);
    const std::string name = wire::keyword_of(text.substr(at, equals - at));
    const bool is_credential = name.contains("secret") || name.contains("token") ||
                               name.contains("key") || name.contains("pass") ||
                               name.contains("sig");
    if (is_credential && equals < end) text.replace(equals + 1, end - equals - 1, mask);
  }
  return text;
}

}  // namespace

Result<std::string> config_check(const Serve& serve, std::span<const std::string> environment) {
  const Settings& settings = serve.settings;
  TRY_VOID(check_combination(settings));
  std::error_code absent;
  const auto data_dir = std::filesystem::status(settings.process.data_dir, absent);
  if (std::filesystem::exists(data_dir) && !std::filesystem::is_directory(data_dir)) {
    return fail(Code::invalid,
                "--data-dir: '" + settings.process.data_dir + "' is not a directory");
  }
  if (!settings.secret_file.empty()) TRY_VOID(read_secret(settings.secret_file));
  const auto credentials = std::make_shared<CredentialFiles>();
  Settings with_certificate = settings;
  TRY_VOID(watch_node_certificate(*credentials, with_certificate));
  std::string text;
  if (!settings.signing_key_file.empty()) {
    TRY(signer, RequestSigner::load(settings.signing_key_file));
    text = "the public key of signed calls is " + signer->public_key() + "\n";
  }
  TRY_VOID(Access::load(settings, credentials, nullptr));
  TRY_VOID(proxy_rules(settings, environment));
  for (const std::string& warning : warnings_about(serve)) text += "warning: " + warning + "\n";
  for (const std::string& warning : credentials->warnings()) text += "warning: " + warning + "\n";
  return text + "the settings are valid\n";
}

std::string config_show(const Serve& serve, bool as_json) {
  struct Line {
    std::string name, value, origin;
  };
  std::vector<Line> lines;
  std::size_t name_width = 0;
  for (const Option& option : all_options()) {
    const auto origin = serve.origins.find(option.name);
    lines.push_back({.name = option.name,
                     .value = shown_value(option, serve.settings),
                     .origin = origin == serve.origins.end() ? "default" : origin->second});
    name_width = std::max(name_width, option.name.size());
  }
  std::string text;
  if (as_json) {
    for (const Line& line : lines) {
      text.append(text.empty() ? "{\"" : ",\"").append(line.name).append(R"(":{"value":)");
      wire::append_json(text, line.value);
      wire::append_json(text.append(R"(,"source":)"), line.origin);
      text += '}';
    }
    return text + "}\n";
  }
  lines.insert(lines.begin(), {.name = "SETTING", .value = "VALUE", .origin = "SOURCE"});
  for (const Line& line : lines) {
    text += fmt::format("{:{}}  {:24}  {}\n", line.name, name_width,
                        line.value.empty() ? "-" : line.value, line.origin);
  }
  return text;
}

Result<std::string> config_translate(std::string path, std::span<const std::string> environment) {
  constexpr std::string_view variable = "RESTATE_CONFIG=";
  for (const std::string& entry : environment) {
    if (path.empty() && entry.starts_with(variable)) path = entry.substr(variable.size());
  }
  std::vector<TomlEntry> file;
  std::vector<std::string> variables;
  if (!path.empty()) {
    const Result<std::string> written = read_text_file(path);
    if (written && is_env_file(path, *written)) {
      const auto entries = parse_env_file(*written);
      if (!entries) return fail(Code::invalid, "'" + path + "': " + entries.error().detail);
      for (const EnvEntry& each : *entries) variables.push_back(each.entry);
    } else {
      TRY(entries, parse_toml_file(path, written));
      file = std::move(entries);
    }
  }
  // Of the process's variables, only Restate's are being moved.
  std::ranges::copy_if(environment, std::back_inserter(variables), [&](const std::string& entry) {
    return entry.starts_with(host::literal_values_variable) ||
           (is_read_by_restate(entry) && entry != std::string(variable) + path);
  });
  const std::string text = translate_restate(file, variables);
  return text.empty() ? "# No settings of Restate were found.\n" : text;
}

}  // namespace perdure::net
