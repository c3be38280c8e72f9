#include "engine/query/new_names.h"

#include <algorithm>
#include <array>

#include "engine/query/sql/lexer.h"
#include "engine/query/sql/refusal.h"

namespace perdure::query {

std::string name_of_level_12_in(std::string_view sql) {
  using Form = sql::Token::Form;
  constexpr std::array<std::string_view, 7> names = {
      "label",        "has_label_value",  "labels",           "invoked_by_hook",
      "restarted_as", "retries_in_place", "failure_retention"};
  try {
    for (const sql::Token& token : sql::tokenize(sql)) {
      const bool is_name = token.form == Form::word || token.form == Form::quoted_name;
      if (is_name && std::ranges::find(names, token.text) != names.end()) return token.text;
    }
  } catch (const sql::Refusal&) {
    return "";  // The query reports it.
  }
  return "";
}

}  // namespace perdure::query
