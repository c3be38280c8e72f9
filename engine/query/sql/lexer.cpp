#include "engine/query/sql/lexer.h"

#include <algorithm>

#include "engine/query/sql/characters.h"
#include "engine/query/sql/refusal.h"

namespace perdure::query::sql {
namespace {

bool is_word_character(char c) {
  return is_letter(c) || is_digit(c) || c == '_' || c == '$' ||
         static_cast<unsigned char>(c) >= 0x80;
}

// Skips white space, comments and byte order marks.
void skip_separators(std::string_view& rest) {
  while (true) {
    take_while(rest, is_blank);
    if (take_prefix(rest, "--")) {
      take_while(rest, [](char c) { return c != '\n' && c != '\r'; });
    } else if (take_prefix(rest, "/*")) {
      for (int depth = 1; depth > 0 && !rest.empty();) {
        if (take_prefix(rest, "*/")) {
          --depth;
        } else if (take_prefix(rest, "/*")) {
          ++depth;
        } else {
          rest.remove_prefix(1);
        }
        if (depth > 0 && rest.empty()) refuse("unterminated comment");
      }
    } else if (!take_prefix(rest, "\xEF\xBB\xBF")) {
      return;
    }
  }
}

// `rest` begins with the quote. A doubled quote stands for itself.
std::string take_quoted(std::string_view& rest, bool has_escapes = false) {
  const std::string_view quote = rest.substr(0, 1);
  rest.remove_prefix(1);
  std::string content;
  while (!rest.empty()) {
    if (take_prefix(rest, quote) && !rest.starts_with(quote)) return content;
    if (has_escapes && take_prefix(rest, "\\")) {
      constexpr std::string_view letters = "\\'\"bfnrt", meanings = "\\'\"\b\f\n\r\t";
      if (rest.empty() || !letters.contains(rest.front())) {
        refuse("the escape " + excerpt("\\" + std::string(rest.substr(0, 1))) +
               " is not supported");
      }
      content += meanings[letters.find(rest.front())];
    } else {
      content += rest.front();
    }
    rest.remove_prefix(1);
  }
  refuse("unterminated quoted string or identifier");
}

Token bytes_token(std::string digits) {
  if (digits.size() % 2 != 0) digits.insert(0, "0");
  std::optional<std::string> bytes = from_hexadecimal(digits);
  if (!bytes) refuse(excerpt(digits) + " is not hexadecimal");
  return {.form = Token::Form::bytes, .text = std::move(*bytes)};
}

Token take_number(std::string_view& rest) {
  std::string number(take_while(rest, [](char c) { return is_digit(c) || c == '_'; }));
  std::erase(number, '_');
  if (take_prefix(rest, ".")) number.append(".").append(take_while(rest, is_digit));
  if (take_prefix(rest, "e") || take_prefix(rest, "E")) {
    number += take_prefix(rest, "+") || !take_prefix(rest, "-") ? "e" : "e-";
    number += take_while(rest, is_digit);
  }
  const std::string_view suffix = take_while(rest, is_word_character);
  if (!suffix.empty()) refuse(excerpt(number.append(suffix)) + " is not a number");
  return {.form = Token::Form::number, .text = std::move(number)};
}

Token take_token(std::string_view& rest) {
  using enum Token::Form;
  const char first = rest.front();
  const std::string two = ascii_lower(rest.substr(0, 2));
  if (first == '\'') return {.form = text, .text = take_quoted(rest)};
  if (first == '"' || first == '`') return {.form = quoted_name, .text = take_quoted(rest)};
  if (two == "x'" || two == "e'") {
    rest.remove_prefix(1);
    if (two == "x'") return bytes_token(take_quoted(rest));
    return {.form = text, .text = take_quoted(rest, true)};
  }
  if (take_prefix(rest, "0x")) return bytes_token(std::string(take_while(rest, is_word_character)));
  if (take_prefix(rest, "$$")) {
    const std::string content(rest.substr(0, rest.find("$$")));
    rest.remove_prefix(content.size());
    if (!take_prefix(rest, "$$")) refuse("unterminated quoted string or identifier");
    return {.form = text, .text = content};
  }
  if (is_digit(first) || (first == '.' && is_digit(two.back()))) return take_number(rest);
  if (is_word_character(first)) {
    return {.form = word, .text = ascii_lower(take_while(rest, is_word_character))};
  }
  std::size_t size = std::min<std::size_t>(4, rest.size());
  constexpr std::string_view long_signs =
      "== != <> <= >= <=> || << >> :: -> ->> ~~ ~~* !~~ !~~* ~* !~ !~*";
  while (size > 1 && !is_one_of(rest.substr(0, size), long_signs)) --size;
  Token token{.form = sign, .text = std::string(rest.substr(0, size))};
  rest.remove_prefix(size);
  return token;
}

}  // namespace

std::vector<Token> tokenize(std::string_view statement) {
  std::vector<Token> tokens;
  for (skip_separators(statement); !statement.empty(); skip_separators(statement)) {
    const std::string_view before = statement;
    tokens.push_back(take_token(statement));
    tokens.back().source = before.substr(0, before.size() - statement.size());
  }
  tokens.emplace_back();
  return tokens;
}

}  // namespace perdure::query::sql
