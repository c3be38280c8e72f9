#include "net/config/toml_file.h"

#include <fmt/format.h>

#include <sstream>

#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

#include "net/config/text_file.h"

namespace perdure::net {
namespace {

std::optional<std::string> toml_text(const toml::node& node) {
  if (const auto text = node.value_exact<std::string>()) return text;
  if (const auto number = node.value_exact<std::int64_t>()) return std::to_string(*number);
  if (const auto number = node.value_exact<double>()) return fmt::format("{}", *number);
  if (const auto truth = node.value_exact<bool>()) return *truth ? "true" : "false";
  const toml::array* const list = node.as_array();
  if (list == nullptr) return std::nullopt;
  std::string joined;
  for (const toml::node& item : *list) {
    const auto text = toml_text(item);
    if (!text) return std::nullopt;
    joined += (joined.empty() ? "" : ",") + *text;
  }
  return joined;
}

void flatten(const toml::table& table, const std::string& prefix, std::vector<TomlEntry>& entries) {
  for (const auto& [key, node] : table) {
    const std::string name = prefix + std::string(key.str());
    if (const toml::table* const inner = node.as_table()) {
      flatten(*inner, name + ".", entries);
    } else {
      entries.push_back({.key = name, .text = toml_text(node)});
    }
  }
}

// Explains the usual mistakes in line `number` of `text`. The line itself may hold a secret.
std::string syntax_hint(const std::string& text, std::size_t number) {
  std::istringstream lines(text);
  std::string line;
  for (std::size_t i = 0; i < number; ++i) std::getline(lines, line);
  if (line.contains("\xE2\x80\x9C") || line.contains("\xE2\x80\x98")) {
    return "; replace the typographic quotes by \"";
  }
  if (!line.contains('=')) return line.contains(':') ? "; the file is TOML: write key = value" : "";
  if (line.find_first_of("\"'") == std::string::npos) {
    return "; put text and values with units in quotes, like drain = \"10s\"";
  }
  return "";
}

}  // namespace

Result<std::vector<TomlEntry>> read_toml_file(const std::string& path) {
  return parse_toml_file(path, read_text_file(path));
}

Result<std::vector<TomlEntry>> parse_toml_file(const std::string& path, Result<std::string> text) {
  const std::string place = "configuration file '" + path + "': ";
  if (!text) return fail(Code::invalid, place + "cannot read it: " + text.error().detail);
  const toml::parse_result parsed = toml::parse(*text);
  if (!parsed) {
    std::ostringstream message;
    message << place << parsed.error().description() << " at " << parsed.error().source().begin
            << syntax_hint(*text, parsed.error().source().begin.line);
    return fail(Code::invalid, message.str());
  }
  std::vector<TomlEntry> entries;
  flatten(parsed.table(), "", entries);
  return entries;
}

}  // namespace perdure::net
