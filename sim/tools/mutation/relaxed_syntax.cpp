#include "sim/tools/mutation/relaxed_syntax.h"

#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <vector>

namespace perdure::sim::exam {
namespace {

namespace pbio = google::protobuf::io;

// The tokenizer objects to words such as 08.x. Real errors are left to TextFormat.
class IgnoredErrors final : public pbio::ErrorCollector {
 public:
  void AddError(int /*line*/, pbio::ColumnNumber /*column*/,
                const std::string& /*message*/) override {}
};

struct Lexeme {
  enum class Type : std::uint8_t { word, string, symbol };
  Type type = Type::symbol;
  std::string text;
  int line = 0;  // counted from 0
};

// A word is a run of identifiers, numbers and the signs "-+." with no space between them.
std::vector<Lexeme> lexemes_of(std::string_view text) {
  pbio::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
  IgnoredErrors errors;
  pbio::Tokenizer tokenizer(&input, &errors);
  tokenizer.set_comment_style(pbio::Tokenizer::SH_COMMENT_STYLE);
  tokenizer.set_allow_multiline_strings(true);
  std::vector<Lexeme> lexemes;
  while (tokenizer.Next()) {
    const pbio::Tokenizer::Token& token = tokenizer.current();
    const pbio::Tokenizer::Token& previous = tokenizer.previous();
    Lexeme::Type type = Lexeme::Type::word;
    if (token.type == pbio::Tokenizer::TYPE_STRING) {
      type = Lexeme::Type::string;
    } else if (token.type == pbio::Tokenizer::TYPE_SYMBOL &&
               !std::string_view("-+.").contains(token.text)) {
      type = Lexeme::Type::symbol;
    }
    const bool touches_word = !lexemes.empty() && lexemes.back().type == Lexeme::Type::word &&
                              token.line == previous.line && token.column == previous.end_column;
    if (type == Lexeme::Type::word && touches_word) {
      lexemes.back().text += token.text;
    } else {
      lexemes.push_back({.type = type, .text = token.text, .line = token.line});
    }
  }
  return lexemes;
}

// Closes the string before each line break and reopens it on the next line.
std::string split_at_line_breaks(const std::string& literal) {
  const char quote = literal.front();
  std::string split;
  for (const char c : literal) {
    split += c == '\n' ? std::string{'\\', 'n', quote, '\n', quote} : std::string{c};
  }
  return split;
}

class StrictWriter {
 public:
  std::string write(const std::vector<Lexeme>& lexemes) && {
    for (std::size_t i = 0; i < lexemes.size(); ++i) {
      const Lexeme& lexeme = lexemes[i];
      for (; line_ < lexeme.line; ++line_) out_ += '\n';
      const auto ahead = [&](std::size_t by) {
        return i + by < lexemes.size() ? std::string_view(lexemes[i + by].text) : "";
      };
      const bool is_field = lexeme.type == Lexeme::Type::word && !scopes_.back().in_list &&
                            (i == 0 || lexemes[i - 1].text != ":");
      if (is_field) {
        const std::size_t to_bracket = ahead(1) == ":" ? 2 : 1;
        scopes_.back() = {.field = lexeme.text, .in_list = ahead(to_bracket) == "["};
        if (scopes_.back().in_list) {
          i += to_bracket;
        } else {
          out_ += " " + lexeme.text;
        }
      } else if (lexeme.type == Lexeme::Type::symbol) {
        symbol(lexeme.text);
      } else {
        value(lexeme, i > 0 && lexemes[i - 1].type == Lexeme::Type::string);
      }
    }
    if (scopes_.back().in_list) out_ += " [";  // an unclosed list must not parse
    return std::move(out_);
  }

 private:
  struct Scope {
    std::string field;  // the most recent field of this message
    bool in_list = false;
  };

  // A list is written as one field for each element.
  void begin_value() {
    if (scopes_.back().in_list) out_ += " " + scopes_.back().field + ":";
  }

  void symbol(const std::string& text) {
    if (scopes_.back().in_list && (text == "," || text == "]")) {
      scopes_.back().in_list = text == ",";
      if (text == "]") scopes_.back().field.clear();
      return;
    }
    if (text == "{" || text == "<") {
      begin_value();
      scopes_.emplace_back();
    } else if ((text == "}" || text == ">") && scopes_.size() > 1 && !scopes_.back().in_list) {
      scopes_.pop_back();
    }
    // Separators between fields are optional, and an empty list leaves none to separate.
    if ((text == "," || text == ";") && scopes_.back().field.empty()) return;
    out_ += " " + text;
  }

  void value(const Lexeme& lexeme, bool follows_string) {
    const bool is_string = lexeme.type == Lexeme::Type::string;
    const bool is_enum = scopes_.back().field == "class" || scopes_.back().field == "kind";
    if (!is_string || !follows_string) {
      begin_value();
      out_ += ' ';
    }
    if (!is_string) {
      out_ += is_enum ? lexeme.text : '"' + lexeme.text + '"';
      return;
    }
    std::string content;
    pbio::Tokenizer::ParseString(lexeme.text, &content);
    const auto is_letter = [](unsigned char c) { return std::isalpha(c) != 0; };
    const bool names_enum_value = is_enum && std::ranges::all_of(content, is_letter);
    out_ += names_enum_value ? content : split_at_line_breaks(lexeme.text);
    if (!names_enum_value) line_ += static_cast<int>(std::ranges::count(lexeme.text, '\n'));
  }

  std::vector<Scope> scopes_{1};
  std::string out_;
  int line_ = 0;
};

}  // namespace

std::string to_strict_syntax(std::string_view text) {
  return StrictWriter().write(lexemes_of(text));
}

}  // namespace perdure::sim::exam
