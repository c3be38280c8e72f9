#include "net/config/env_file.h"

#include <algorithm>
#include <ranges>

#include "net/config/environment.h"

namespace perdure::net {
namespace {

std::string_view first_line(std::string_view text) { return text.substr(0, text.find('\n')); }

std::string_view name_in_line(std::string_view line) {
  return variable_name(line.substr(0, line.find('=')));
}

bool is_blank_or_comment(std::string_view line) {
  const std::string_view text = variable_name(line);
  return text.empty() || text.starts_with('#');
}

bool is_upper_case_name(std::string_view name) {
  return !name.empty() &&
         name.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") == std::string_view::npos;
}

bool is_server_variable(std::string_view name) {
  return name.starts_with("PERDURE_") || name.starts_with("RESTATE_");
}

// Reads the value at the start of `rest`, and leaves `rest` in the value's last line.
class EnvValueReader {
 public:
  explicit EnvValueReader(std::string_view& rest) : rest_(rest) {}

  Result<std::string> read() {
    const std::string_view start = without_spaces(first_line(rest_));
    if (!starts_with_quote(start)) return read_unquoted();
    rest_.remove_prefix(rest_.find(start.front()));
    while (starts_with_quote(rest_)) {
      TRY_VOID(read_quoted());
      if (skip("\\'")) value_ += '\'';  // A shell writes 'it'\''s'.
    }
    if (!is_blank_or_comment(first_line(rest_))) {
      return fail(Code::invalid, value_.contains('\n') ? "the closing quote is missing or misplaced"
                                                       : "there is text after the closing quote");
    }
    return value_;
  }

  bool is_literal() const { return value_.contains('$') && !has_bare_dollar_; }

 private:
  static bool starts_with_quote(std::string_view text) {
    return text.starts_with('"') || text.starts_with('\'');
  }

  bool skip(std::string_view start) {
    if (!rest_.starts_with(start)) return false;
    rest_.remove_prefix(start.size());
    return true;
  }

  void take(bool is_protected) {
    has_bare_dollar_ = has_bare_dollar_ || (rest_.front() == '$' && !is_protected);
    value_ += rest_.front();
    rest_.remove_prefix(1);
  }

  // Any other backslash stands for itself.
  bool take_escape(std::string_view written, std::string_view meant) {
    if (rest_.size() < 2 || rest_[0] != '\\' || !written.contains(rest_[1])) return false;
    value_ += meant[written.find(rest_[1])];
    rest_.remove_prefix(2);
    return true;
  }

  Result<void> read_quoted() {
    const std::string_view quote = rest_.substr(0, 1);
    rest_.remove_prefix(1);
    while (!skip(quote)) {
      if (rest_.empty()) return fail(Code::invalid, "the closing quote is missing");
      if (quote == "'") {
        // In 'C:\', the backslash escapes nothing.
        const bool ends =
            rest_.starts_with("\\'") && is_blank_or_comment(first_line(rest_.substr(2)));
        if (ends || !take_escape("'", "'")) take(true);
      } else if (!skip("\\\n") && !take_escape("\"\\$nrt", "\"\\$\n\r\t")) {
        take(false);
      }
    }
    return {};
  }

  // A shell joins any line to one that ends in a backslash, and Compose joins none.
  bool skip_continuation() {
    if (!rest_.starts_with("\\\n")) return false;
    const std::string_view next = first_line(rest_.substr(2));
    return !is_blank_or_comment(next) && !is_upper_case_name(name_in_line(next)) && skip("\\\n");
  }

  Result<std::string> read_unquoted() {
    while (!rest_.empty() && rest_.front() != '\n') {
      if (rest_.front() == ' ' || rest_.front() == '\t') {
        const std::string_view next = rest_.substr(1);
        if (next.starts_with('#')) break;
        if (is_server_variable(next) && next.substr(0, next.find_first_of(" \t\n")).contains('=')) {
          return fail(Code::invalid, "give each variable its own line, or put the value in quotes");
        }
      }
      if (!skip_continuation() && !take_escape("$", "$")) take(false);
    }
    return std::string(without_spaces(value_));
  }

  std::string_view& rest_;
  std::string value_;
  bool has_bare_dollar_ = false;
};

Result<EnvEntry> read_env_entry(std::string_view& rest, std::size_t number) {
  const std::string_view line = first_line(rest);
  const std::string name(name_in_line(line));
  if (!line.contains('=') && is_upper_case_name(name)) {  // Docker passes on its own variable.
    return EnvEntry{.line = number, .entry = name + "=${" + name + "}"};
  }
  if (!line.contains('=') || name.empty() || name.find_first_of(" \t\"':") != std::string::npos) {
    return fail(Code::invalid, "expected NAME=VALUE");
  }
  rest.remove_prefix(line.find('=') + 1);
  EnvValueReader reader(rest);
  TRY(value, reader.read());
  return EnvEntry{.line = number, .entry = name + '=' + value, .is_literal = reader.is_literal()};
}

// "export NAME" after "NAME=VALUE" changes nothing.
bool only_exports(std::string_view line) {
  return !line.contains('=') && variable_name(line) != without_spaces(line);
}

}  // namespace

bool is_env_file(std::string_view path, std::string_view text) {
  std::vector<std::string_view> names;
  for (const auto range : std::views::split(text, '\n')) {
    const std::string_view line(range.begin(), range.end());
    if (!is_blank_or_comment(line)) names.push_back(name_in_line(line));
  }
  if (names.empty()) return false;
  if (path.ends_with(".toml")) return is_server_variable(names.front());
  const std::string_view file = path.substr(path.rfind('/') + 1);
  return std::ranges::any_of(names, is_server_variable) ||
         (file.contains(".env") && is_upper_case_name(names.front()));
}

Result<std::vector<EnvEntry>> parse_env_file(std::string_view text) {
  std::vector<EnvEntry> entries;
  for (std::size_t number = 1; !text.empty(); ++number) {
    if (!is_blank_or_comment(first_line(text)) && !only_exports(first_line(text))) {
      const std::string_view start = text;
      Result<EnvEntry> entry = read_env_entry(text, number);
      if (!entry) {
        return fail(Code::invalid, "line " + std::to_string(number) + ": " + entry.error().detail);
      }
      entries.push_back(*std::move(entry));
      number += static_cast<std::size_t>(std::count(start.begin(), text.begin(), '\n'));
    }
    text.remove_prefix(std::min(first_line(text).size() + 1, text.size()));
  }
  return entries;
}

}  // namespace perdure::net
