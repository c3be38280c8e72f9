#include "engine/admin/unexpanded_variables.h"

#include <algorithm>

namespace perdure::admin {
namespace {

constexpr std::size_t variable_name_bytes_max = 64;

bool is_small_letter(char c) { return c >= 'a' && c <= 'z'; }
bool starts_variable_name(char c) { return is_small_letter(c) || (c >= 'A' && c <= 'Z'); }
bool is_in_variable_name(char c) {
  return starts_variable_name(c) || (c >= '0' && c <= '9') || c == '_';
}

}  // namespace

std::string unexpanded_variable_warning(std::string_view text) {
  for (std::size_t at = text.find('$'); at != std::string_view::npos; at = text.find('$', at + 1)) {
    const bool has_braces = text.substr(at).starts_with("${");
    const std::string_view rest = text.substr(at + (has_braces ? 2 : 1), variable_name_bytes_max);
    const std::string name(rest.begin(), std::ranges::find_if_not(rest, is_in_variable_name));
    if (name.empty() || !starts_variable_name(name.front())) continue;
    const bool is_inside_word = at > 0 && is_in_variable_name(text[at - 1]);
    if (!has_braces && (is_inside_word || std::ranges::any_of(name, is_small_letter))) continue;
    return "The variable $" + name + " was not expanded, and is taken as it is written.";
  }
  return {};
}

}  // namespace perdure::admin
