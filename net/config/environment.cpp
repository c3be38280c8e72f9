#include "net/config/environment.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "engine/wire/values.h"

namespace perdure::net {
namespace {

std::string_view without_spaces(std::string_view text) {
  constexpr std::string_view spaces = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(spaces), text.size()));
  return text.substr(0, text.find_last_not_of(spaces) + 1);
}

std::string_view variable_name(std::string_view written) {
  if (written.starts_with("\xEF\xBB\xBF")) written.remove_prefix(3);
  written = without_spaces(written);
  if (written.starts_with("export ")) written = without_spaces(written.substr(6));
  return written;
}

// The lines that are neither blank nor comments, with their numbers.
std::vector<std::pair<std::size_t, std::string_view>> setting_lines(std::string_view text) {
  std::vector<std::pair<std::size_t, std::string_view>> lines;
  const char line_end = text.contains('\n') ? '\n' : '\r';
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t size = std::min(text.find(line_end), text.size());
    const std::string_view line = without_spaces(text.substr(0, size));
    text.remove_prefix(std::min(size + 1, text.size()));
    if (!line.empty() && !line.starts_with('#')) lines.emplace_back(number, line);
  }
  return lines;
}

// Without its quotes, and without a comment after it.
Result<std::string_view> value_in_env_file(std::string_view written) {
  const std::string_view value = without_spaces(written);
  if (!value.starts_with('"') && !value.starts_with('\''))
    return without_spaces(written.substr(0, std::min(written.find(" #"), written.find("\t#"))));
  const std::size_t end = value.find(value.front(), 1);
  if (end == std::string_view::npos) return fail(Code::invalid, "the closing quote is missing");
  const std::string_view rest = without_spaces(value.substr(end + 1));
  if (!rest.empty() && !rest.starts_with('#'))
    return fail(Code::invalid, "there is text after the closing quote");
  return value.substr(1, end - 1);
}

// Releases before 0.3.0 took the value with its quotes or its carriage return, and ignored a name
// with a byte order mark. A directory that such a release has used must stay in use.
std::string data_dir_in_use(std::string_view meant) {
  const char* const literal = std::getenv("PERDURE_DATA_DIR");
  const std::string earlier = literal != nullptr ? literal : "perdure-data";
  std::error_code absent;
  const bool is_used = !std::filesystem::is_empty(earlier, absent) && !absent;
  return is_used ? earlier : std::string(meant);
}

}  // namespace

std::vector<std::string> process_environment() {
  std::vector<std::string> entries;
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string_view entry = *each;
    const std::size_t equals = entry.find('=');
    if (equals == std::string_view::npos) continue;
    const std::string name(variable_name(entry.substr(0, equals)));
    const std::string_view value = wire::bare_value(entry.substr(equals + 1));
    entries.push_back(name + '=' +
                      (name == "PERDURE_DATA_DIR" ? data_dir_in_use(value) : std::string(value)));
  }
  return entries;
}

std::string environment_value(std::string_view name) {
  const std::string start = std::string(name) + '=';
  for (const std::string& entry : process_environment()) {
    if (entry.starts_with(start)) return entry.substr(start.size());
  }
  return "";
}

bool is_env_file(std::string_view path, std::string_view text) {
  const auto lines = setting_lines(text);
  const std::string_view first = lines.empty() ? "" : variable_name(lines.front().second);
  return first.starts_with("PERDURE_") || first.starts_with("RESTATE_") ||
         (path.ends_with(".env") && !first.starts_with('[') &&
          std::ranges::none_of(first.substr(0, first.find('=')),
                               [](char c) { return c >= 'a' && c <= 'z'; }));
}

Result<std::vector<EnvEntry>> parse_env_file(std::string_view text) {
  std::vector<EnvEntry> entries;
  for (const auto& [number, line] : setting_lines(text)) {
    const std::size_t equals = line.find('=');
    const Result<std::string_view> value = equals == std::string_view::npos || equals == 0
                                               ? fail(Code::invalid, "expected NAME=VALUE")
                                               : value_in_env_file(line.substr(equals + 1));
    if (!value)
      return fail(Code::invalid, "line " + std::to_string(number) + ": " + value.error().detail);
    entries.push_back(
        {.line = number,
         .entry = std::string(variable_name(line.substr(0, equals))) + '=' + std::string(*value)});
  }
  return entries;
}

}  // namespace perdure::net
