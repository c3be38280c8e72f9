#include "compat/query/dialect.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <optional>
#include <span>

namespace perdure::query {
namespace {

enum class Kind { word, name, text, number, sign };  // name: "quoted"

char lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

struct Token {
  Kind kind = Kind::sign;
  std::string text;
  std::string before = {}, after = {};     // what we put around it
  bool is(std::string_view other) const {  // of words without regard to case
    return kind != Kind::name && kind != Kind::text && std::ranges::equal(text, other, {}, lower);
  }
};
using Tokens = std::vector<Token>;

constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";  // blank for SQLite as well
constexpr int nested_max = 100;                               // SQLite takes no more either
constexpr int queries_max = 100;                              // a chain of 600 fills our stacks

bool is_word(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         c == '$' || static_cast<unsigned char>(c) >= 0x80;
}
bool is_digit(char c) { return c >= '0' && c <= '9'; }

// --- tokens ---

class Scanner {
 public:
  explicit Scanner(std::string_view text) : rest_(text) {}

  Result<Tokens> run() {
    Tokens tokens;
    while (skip_blanks()) {
      TRY(token, next());
      tokens.push_back(std::move(token));
    }
    return tokens;
  }

 private:
  // False at the end.
  bool skip_blanks() {
    while (!rest_.empty()) {
      if (rest_.starts_with("--")) {
        rest_.remove_prefix(std::min(rest_.find('\n'), rest_.size()));
      } else if (rest_.starts_with("/*")) {
        const std::size_t end = rest_.find("*/");
        rest_.remove_prefix(end == std::string_view::npos ? rest_.size() : end + 2);
      } else if (std::string_view(" \t\r\n\f\v").contains(rest_.front())) {
        rest_.remove_prefix(1);
      } else if (rest_.starts_with(byte_order_mark)) {
        rest_.remove_prefix(byte_order_mark.size());
      } else {
        return true;
      }
    }
    return false;
  }

  Result<Token> next() {
    const char c = rest_.front();
    if (c == '\'') return quoted(Kind::text, c);
    if (rest_.starts_with("x'") || rest_.starts_with("X'")) {  // bytes
      const std::string begin = take(Kind::word, 1).text;
      TRY(bytes, quoted(Kind::text, '\''));
      return Token{.kind = Kind::text, .text = begin + bytes.text};
    }
    if (c == '"' || c == '`') return quoted(Kind::name, c);
    if (is_digit(c))
      return take(Kind::number, length_of([](char d) { return is_word(d) || d == '.'; }));
    if (is_word(c)) return take(Kind::word, length_of(is_word));
    for (const std::string_view two : {"==", "!=", "<>", "<=", ">=", "||", "<<", ">>"}) {
      if (rest_.starts_with(two)) return take(Kind::sign, 2);
    }
    return take(Kind::sign, 1);
  }

  template <class Fits>
  std::size_t length_of(Fits fits) const {
    return static_cast<std::size_t>(std::ranges::find_if_not(rest_, fits) - rest_.begin());
  }
  Token take(Kind kind, std::size_t length) {
    Token token{.kind = kind, .text = std::string(rest_.substr(0, length))};
    rest_.remove_prefix(length);
    return token;
  }
  Result<Token> quoted(Kind kind, char quote) {
    std::size_t end = 1;
    while (true) {
      end = rest_.find(quote, end);
      if (end == std::string_view::npos)
        return fail(Code::invalid, "unterminated quoted string or identifier");
      if (rest_.substr(end + 1, 1) != std::string_view(&quote, 1)) return take(kind, end + 1);
      end += 2;  // a doubled one stands for itself
    }
  }

  std::string_view rest_;
};

// Where the parenthesis that opens there closes; the end, if it does not.
std::size_t closing(const Tokens& tokens, std::size_t open) {
  int depth = 0;
  for (std::size_t i = open; i < tokens.size(); ++i) {
    if (tokens[i].is("(")) ++depth;
    if (tokens[i].is(")") && --depth == 0) return i;
  }
  return tokens.size();
}

// The first of the words from there on that is in no deeper parenthesis; the end: none.
std::size_t find_here(const Tokens& tokens, std::size_t from, std::size_t to,
                      std::initializer_list<std::string_view> words) {
  for (std::size_t i = from; i < to; ++i) {
    if (tokens[i].is("(")) {
      i = std::min(closing(tokens, i), to);
      continue;
    }
    if (std::ranges::any_of(words, [&](auto word) { return tokens[i].is(word); })) return i;
  }
  return to;
}

bool is_keyword(const Token& token) {
  static constexpr std::array<std::string_view, 30> all = {
      "where",  "group",  "order",   "limit",  "join",   "left",  "right",  "inner",
      "outer",  "full",   "cross",   "on",     "using",  "union", "except", "intersect",
      "having", "window", "natural", "offset", "select", "from",  "as",     "and",
      "or",     "not",    "is",      "in",     "like",   "end"};
  return std::ranges::any_of(all, [&](std::string_view word) { return token.is(word); });
}

// --- what would take too long, or too much of the stack ---

Result<void> check_parentheses(const Tokens& tokens) {
  int depth = 0;
  for (const Token& token : tokens) {
    if (token.is("(")) ++depth;
    if (token.is(")")) --depth;
    if (depth < 0) return fail(Code::invalid, "unmatched closing parenthesis");
    if (depth > nested_max) {
      return fail(Code::invalid,
                  "parentheses are nested deeper than " + std::to_string(nested_max));
    }
  }
  return {};
}

// SQLite calls itself for each query that it finds in another, and makes queries of more than
// SELECT: of rows of VALUES, of tables in parentheses, of windows.
Result<void> check_queries(const Tokens& tokens) {
  int queries = 0;
  const Token* before = nullptr;
  bool is_counted = false;  // with the parenthesis before it
  for (const Token& token : tokens) {
    if (token.text.empty()) continue;
    const bool opens =
        before && token.is("(") &&
        (before->is("from") || before->is("join") || before->is(",") || before->is("("));
    const bool begins = token.is("select") || token.is("values") || token.is("over");
    if (opens || (begins && !is_counted)) ++queries;
    before = &token;
    is_counted = opens;
  }
  if (queries <= queries_max) return {};
  return fail(Code::invalid,
              "the statement contains more than " + std::to_string(queries_max) + " queries");
}

// --- words of the other dialect ---

void rename_words(Tokens& tokens) {
  Tokens renamed;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    Token& token = tokens[i];
    const bool is_schema = token.is("information_schema") && i + 2 < tokens.size() &&
                           tokens[i + 1].is(".") && tokens[i + 2].kind == Kind::word;
    if (is_schema) {
      token.text = "information_schema_" + tokens[i + 2].text;
      i += 2;
    }
    if (token.is("index")) token = {.kind = Kind::name, .text = "\"index\""};
    if (token.is("ilike")) token.text = "REGEXP";
    if (token.is("to_timestamp")) token.text.clear();  // it is one
    std::uint64_t number = 0;
    const char* const end = token.text.data() + token.text.size();
    if (token.kind == Kind::number && std::from_chars(token.text.data(), end, number).ptr == end &&
        number > INT64_MAX) {
      token.text = "(" + std::to_string(static_cast<std::int64_t>(number)) + ")";
    }
    renamed.push_back(std::move(token));
  }
  tokens = std::move(renamed);
}

// --- times: text that sorts, as strftime() writes it ---

// Where the term begins that ends there: x, t.x, f(…) or (…).
std::size_t term_until(const Tokens& tokens, std::size_t last) {
  std::size_t from = last;
  if (tokens[last].is(")")) {
    int depth = 1;
    while (from > 0 && depth > 0) {
      --from;
      depth += tokens[from].is(")") ? 1 : tokens[from].is("(") ? -1 : 0;
    }
    const bool is_call =
        from > 0 && tokens[from - 1].kind == Kind::word && !is_keyword(tokens[from - 1]);
    if (is_call) --from;
  }
  while (from >= 2 && tokens[from - 1].is(".")) from -= 2;
  return from;
}

constexpr std::array<std::string_view, 6> units = {"second", "minute", "hour",
                                                   "day",    "month",  "year"};

// '1 day 2 hours' taken away: , '-1 day' , '-2 hours'
Result<std::string> modifiers(std::string_view interval, std::string_view sign) {
  std::string all;
  std::string_view rest = interval.substr(1, interval.size() - 2);
  const auto next = [&rest](auto fits) {
    rest.remove_prefix(std::min(rest.find_first_not_of(' '), rest.size()));
    const auto length = std::ranges::find_if_not(rest, fits) - rest.begin();
    const std::string_view piece = rest.substr(0, static_cast<std::size_t>(length));
    rest.remove_prefix(piece.size());
    return piece;
  };
  do {
    const std::string_view number = next([](char c) { return is_digit(c) || c == '.'; });
    std::string_view unit = next([](char c) { return c != ' ' && !is_digit(c); });
    if (unit.ends_with('s')) unit.remove_suffix(1);
    if (number.empty() || std::ranges::find(units, unit) == units.end()) {
      return fail(
          Code::invalid,
          "interval " + std::string(interval) +
              " is not valid: write it like '1 day 2 hours', with units from seconds to years");
    }
    all.append(", '").append(sign).append(number).append(" ").append(unit).append("'");
  } while (rest.find_first_not_of(' ') != std::string_view::npos);
  return all;
}

Result<void> add_intervals(Tokens& tokens) {
  std::size_t moved = 0;  // the last token of what the one before has made
  for (std::size_t i = 0; i + 1 < tokens.size(); ++i) {
    if (!tokens[i].is("interval") || tokens[i + 1].kind != Kind::text) continue;
    if (i < 2 || (!tokens[i - 1].is("+") && !tokens[i - 1].is("-"))) {
      return fail(Code::invalid, "an interval can only be added to or subtracted from a time");
    }
    const bool unit_follows =
        i + 2 < tokens.size() &&
        std::ranges::any_of(units, [&](std::string_view unit) { return tokens[i + 2].is(unit); });
    if (unit_follows) {  // interval '1' hour
      tokens[i + 1].text.insert(tokens[i + 1].text.size() - 1, " " + tokens[i + 2].text);
      std::ranges::transform(tokens[i + 1].text, tokens[i + 1].text.begin(), lower);
      tokens[i + 2].text.clear();
    }
    TRY(by, modifiers(tokens[i + 1].text, tokens[i - 1].text));
    if (moved > 0 && moved == i - 2) {
      tokens[moved].after.clear();
    } else {
      tokens[term_until(tokens, i - 2)].before = "strftime('%Y-%m-%dT%H:%M:%fZ', ";
    }
    tokens[i - 1].text.clear();
    tokens[i].text.clear();
    tokens[i + 1].text = std::move(by);
    tokens[i + 1].after = ")";
    moved = i + 1;
  }
  return {};
}

void truncate_times(Tokens& tokens) {
  static constexpr std::array<std::pair<std::string_view, std::string_view>, 6> formats = {{
      {"'second'", "'%Y-%m-%dT%H:%M:%S.000Z'"},
      {"'minute'", "'%Y-%m-%dT%H:%M:00.000Z'"},
      {"'hour'", "'%Y-%m-%dT%H:00:00.000Z'"},
      {"'day'", "'%Y-%m-%dT00:00:00.000Z'"},
      {"'month'", "'%Y-%m-01T00:00:00.000Z'"},
      {"'year'", "'%Y-01-01T00:00:00.000Z'"},
  }};
  for (std::size_t i = 0; i + 2 < tokens.size(); ++i) {
    if (!tokens[i].is("date_trunc") || !tokens[i + 1].is("(")) continue;
    for (const auto& [unit, format] : formats) {
      if (tokens[i + 2].text != unit) continue;
      tokens[i].text = "strftime";
      tokens[i + 2].text = format;
    }
  }
}

// As an aggregate SQLite has none of that name; with OVER it has, and keeps it.
void order_first_values(Tokens& tokens) {
  for (std::size_t i = 0; i + 1 < tokens.size(); ++i) {
    if (!tokens[i].is("first_value") || !tokens[i + 1].is("(")) continue;
    const std::size_t close = closing(tokens, i + 1);
    if (close == tokens.size()) return;
    if (close + 1 < tokens.size() && tokens[close + 1].is("over")) continue;
    const std::size_t order = find_here(tokens, i + 2, close, {"order"});
    std::size_t end = close;
    const bool descends = tokens[end - 1].is("desc");
    if (order != close && (descends || tokens[end - 1].is("asc"))) --end;
    tokens[i].text = "first_by";
    if (order == close) {
      tokens[close].before = ", 0, 1";
      continue;
    }
    tokens[close].before = descends ? ", -1" : ", 1";
    if (end != close) tokens[end].text = "";
    tokens[order].text = ",";
    tokens[order + 1].text = "";  // by
  }
}

// By what the table that it reads is called.
std::string alias_within(const Tokens& tokens, std::size_t open, std::size_t close) {
  const std::size_t from = find_here(tokens, open + 1, close, {"from"});
  if (from + 1 >= close || tokens[from + 1].kind != Kind::word) return "";
  std::size_t alias = from + 2;
  if (alias < close && tokens[alias].is("as")) ++alias;
  const bool has_alias =
      alias < close && tokens[alias].kind == Kind::word && !is_keyword(tokens[alias]);
  return has_alias ? tokens[alias].text : tokens[from + 1].text;
}

void name_subqueries(Tokens& tokens) {
  for (std::size_t i = 0; i + 2 < tokens.size(); ++i) {
    const bool is_source = tokens[i].is("from") || tokens[i].is("join");
    if (!is_source || !tokens[i + 1].is("(") || !tokens[i + 2].is("select")) continue;
    const std::size_t close = closing(tokens, i + 1);
    if (close == tokens.size()) return;
    const bool is_named = close + 1 < tokens.size() && tokens[close + 1].kind == Kind::word &&
                          (tokens[close + 1].is("as") || !is_keyword(tokens[close + 1]));
    const std::string alias = is_named ? "" : alias_within(tokens, i + 1, close);
    if (!alias.empty()) tokens[close].after = " AS " + alias;
  }
}

// --- what is selected ---

bool has_alias(std::span<const Token> expression) {
  if (expression.size() < 2) return false;
  const Token &last = expression.back(), &before = expression[expression.size() - 2];
  if (last.kind != Kind::word && last.kind != Kind::name) return false;
  return before.is("as") || before.is(")") || before.is("end") ||
         (before.kind != Kind::sign && !is_keyword(before) && !is_keyword(last));
}

bool is_truth(const Tokens& tokens, std::size_t from, std::size_t to) {
  if (to > from && tokens[from].is("(") && closing(tokens, from) + 1 == to) {
    return is_truth(tokens, from + 1, to - 1);
  }
  if (find_here(tokens, from, to, {"case"}) != to) return false;
  return find_here(tokens, from, to,
                   {"=", "==", "!=", "<>", "<", ">", "<=", ">=", "is", "in", "like", "ilike", "and",
                    "or", "not", "between", "true", "false"}) != to;
}

// As the reference server calls what has no name: count(*), Int64(1).
std::string name_of(std::span<const Token> expression) {
  std::string name;
  for (std::size_t i = 0; i < expression.size(); ++i) {
    const Token& token = expression[i];
    const bool is_function = i + 1 < expression.size() && expression[i + 1].is("(");
    if (token.kind == Kind::number) {
      name += "Int64(" + token.text + ")";
    } else if (token.kind == Kind::text) {
      name += "Utf8(\"" + token.text.substr(1, token.text.size() - 2) + "\")";
    } else if (is_function) {
      for (const char c : token.text) name += lower(c);
    } else {
      const bool is_operator =
          is_keyword(token) ||
          (token.kind == Kind::sign && !std::string_view("().*,").contains(token.text));
      name += is_operator ? " " + token.text + " " : token.text;
    }
  }
  return name;
}

void note_selected(const Tokens& tokens, Statement& statement) {
  bool behind_star = false;
  std::size_t from = find_here(tokens, 0, tokens.size(), {"select"}) + 1;
  if (from >= tokens.size()) return;
  if (tokens[from].is("distinct") || tokens[from].is("all")) ++from;
  const std::size_t end =
      find_here(tokens, from, tokens.size(), {"from", "union", "except", "intersect", "limit"});
  while (from < end) {
    const std::size_t begin = from, to = find_here(tokens, from, end, {","});
    const std::span expression = std::span(tokens).subspan(from, to - from);
    from = to + 1;
    if (expression.empty()) continue;  // SQLite will say so
    if (expression.back().is("*")) {
      behind_star = true;
      statement.last.clear();
      continue;
    }
    const bool is_column = expression.size() == 1 && expression[0].kind == Kind::word;
    const bool is_column_of = expression.size() == 3 && expression[1].is(".");
    Statement::Selected one{.name = {}, .is_truth = is_truth(tokens, begin, to)};
    if (!is_column && !is_column_of && !has_alias(expression)) one.name = name_of(expression);
    (behind_star ? statement.last : statement.first).push_back(std::move(one));
  }
}

}  // namespace

Result<Statement> in_sqlite(std::string_view sql) {
  TRY(tokens, Scanner(sql).run());
  while (!tokens.empty() && tokens.back().is(";")) tokens.pop_back();
  if (tokens.empty()) return fail(Code::invalid, "the query is empty");
  if (std::ranges::any_of(tokens, [](const Token& token) { return token.is(";"); })) {
    return fail(Code::invalid, "the query must contain only one statement");
  }
  TRY_VOID(check_parentheses(tokens));
  const Token& first = tokens.front();
  if (first.is("show") && tokens.size() == 2 && tokens[1].is("tables")) {
    return Statement{.sql = "SELECT * FROM information_schema_tables"};
  }
  if (first.is("describe") && tokens.size() == 2 && tokens[1].kind == Kind::word) {
    return Statement{.sql =
                         "SELECT column_name, data_type, is_nullable FROM "
                         "information_schema_columns WHERE table_name = '" +
                         tokens[1].text + "'"};
  }
  if (!first.is("select") && !first.is("with") && !first.is("values")) {
    return fail(Code::invalid, "'" + first.text + "': only SELECT statements are supported");
  }
  Statement statement;
  note_selected(tokens, statement);
  rename_words(tokens);
  TRY_VOID(add_intervals(tokens));
  truncate_times(tokens);
  order_first_values(tokens);
  name_subqueries(tokens);
  TRY_VOID(check_queries(tokens));
  for (const Token& token : tokens) {
    statement.sql.append(token.before).append(token.text).append(token.after).append(" ");
  }
  return statement;
}

}  // namespace perdure::query
