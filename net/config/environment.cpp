#include "net/config/environment.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "engine/wire/values.h"

namespace perdure::net {
namespace {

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

std::string_view without_spaces(std::string_view text) {
  constexpr std::string_view spaces = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(spaces), text.size()));
  return text.substr(0, text.find_last_not_of(spaces) + 1);
}

std::string_view variable_name(std::string_view written) {
  if (written.starts_with("\xEF\xBB\xBF")) written.remove_prefix(3);
  written = without_spaces(written);
  if (written.starts_with("export ") || written.starts_with("export\t"))
    written = without_spaces(written.substr(6));
  return written;
}

}  // namespace perdure::net
