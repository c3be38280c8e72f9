// engine/query/sql/characters.h
//
// ASCII and UTF-8 helpers for SQL text and values.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/base/hex.h"

namespace perdure::query::sql {

constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }
constexpr bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
constexpr bool is_blank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

std::string ascii_lower(std::string_view);
std::string ascii_upper(std::string_view);
std::string_view trim_blanks(std::string_view);

// Whether `word` is one of the `words`, which are separated by spaces.
bool is_one_of(std::string_view word, std::string_view words);

// Removes the prefix from `text` if it is there.
bool take_prefix(std::string_view& text, std::string_view prefix);
// Removes and returns the characters at the front that satisfy the predicate.
std::string_view take_while(std::string_view& text, bool (*predicate)(char));

using perdure::from_hexadecimal;
using perdure::hexadecimal;

// Removes and returns the first character. `text` must not be empty.
std::string_view take_character(std::string_view& text);
std::size_t count_characters(std::string_view);
// The offset in bytes after `count` characters, or the size of the text if it has fewer.
std::size_t skip_characters(std::string_view text, std::size_t count);
char32_t code_point(std::string_view character);
void append_utf8(std::string& out, char32_t code_point);

// These map Latin, Greek and Cyrillic letters, and refuse other letters that have a case.
std::string to_lower(std::string_view);
std::string to_upper(std::string_view);
// Maps texts that differ only in case to the same text, character by character.
std::string fold_case(std::string_view);

}  // namespace perdure::query::sql
