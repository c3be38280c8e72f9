// A schemaless reader of protobuf text, kept for programs that include this header.
// New code should define a .proto file and use google::protobuf::TextFormat.
#pragma once

#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "engine/base/result.h"

namespace perdure::sim::exam {

struct TextField;
using TextMessage = std::vector<TextField>;  // in the order of the text

struct TextField {
  std::string name;
  std::size_t line = 0;                          // counted from 1
  std::variant<std::string, TextMessage> value;  // a string or a bare word; or a message
  bool is_message() const { return value.index() == 1; }
};

namespace detail {

class TextMessageReader final : private google::protobuf::io::ErrorCollector {
 public:
  explicit TextMessageReader(std::string_view text)
      : input_(text.data(), static_cast<int>(text.size())), tokens_(&input_, this) {
    tokens_.set_comment_style(Tokenizer::SH_COMMENT_STYLE);
    tokens_.set_allow_multiline_strings(true);
    advance();
  }

  // Reads fields up to `closing`; the end of the text is the empty token.
  Result<TextMessage> fields(std::string_view closing) {
    TextMessage message;
    while (!take(closing)) {
      if (token().type == Tokenizer::TYPE_END) return expected("'" + std::string(closing) + "'");
      TRY_VOID(field(message));
    }
    if (string_error_) return std::unexpected(*string_error_);
    return message;
  }

 private:
  using Tokenizer = google::protobuf::io::Tokenizer;

  static Error error_at(int line, const std::string& what) {
    return {Code::invalid, "line " + std::to_string(line + 1) + ": " + what};
  }
  std::unexpected<Error> expected(const std::string& what) {
    const std::string found = token().text.empty() ? "the end of the text" : token().text;
    return std::unexpected(
        string_error_.value_or(error_at(token().line, "expected " + what + ", found " + found)));
  }
  void AddError(int line, google::protobuf::io::ColumnNumber /*column*/,
                const std::string& message) override {
    token_error_ = error_at(line, message);
  }

  const Tokenizer::Token& token() { return tokens_.current(); }
  // Only errors in strings count: a malformed number, such as 08.x, is a valid bare word.
  void advance() {
    token_error_.reset();
    tokens_.Next();
    if (token().type == Tokenizer::TYPE_STRING && !string_error_) string_error_ = token_error_;
  }
  bool take(std::string_view symbol) {
    if (token().text != symbol) return false;
    advance();
    return true;
  }

  bool at_word() {
    if (token().type == Tokenizer::TYPE_SYMBOL) {
      return token().text == "-" || token().text == "+" || token().text == ".";
    }
    return token().type != Tokenizer::TYPE_STRING && token().type != Tokenizer::TYPE_END;
  }
  Result<std::string> word(const std::string& what) {
    if (!at_word()) return expected(what);
    const int line = token().line;
    int column = token().column;
    std::string text;
    while (at_word() && token().line == line && token().column == column) {
      text += token().text;
      column = token().end_column;
      advance();
    }
    return text;
  }

  Result<void> field(TextMessage& message) {
    const auto line = static_cast<std::size_t>(token().line) + 1;
    TRY(name, word("a field name"));
    const bool colon = take(":");
    const bool list = take("[");
    if (!list && !colon && token().text != "{" && token().text != "<") {
      return expected("':' after '" + name + "'");
    }
    while (!list || !take("]")) {
      TRY(content, value());
      message.push_back({.name = name, .line = line, .value = std::move(content)});
      if (!list) break;
      take(",");
    }
    if (!take(",")) take(";");
    return {};
  }

  Result<std::variant<std::string, TextMessage>> value() {
    if (take("{")) return fields("}");
    if (take("<")) return fields(">");
    if (token().type != Tokenizer::TYPE_STRING) return word("a value");
    std::string text;
    for (; token().type == Tokenizer::TYPE_STRING; advance()) {
      Tokenizer::ParseStringAppend(token().text, &text);
    }
    return text;
  }

  google::protobuf::io::ArrayInputStream input_;
  std::optional<Error> token_error_, string_error_;
  Tokenizer tokens_;
};

}  // namespace detail

// Errors: invalid, with a detail that starts with "line N: ".
inline Result<TextMessage> parse_text_message(std::string_view text) {
  return detail::TextMessageReader(text).fields("");
}

}  // namespace perdure::sim::exam
