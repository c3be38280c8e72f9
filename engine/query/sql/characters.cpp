#include "engine/query/sql/characters.h"

#include <algorithm>
#include <array>

#include "engine/query/sql/refusal.h"

namespace perdure::query::sql {
namespace {

// Every `step`-th code point from `first` to `last` is a capital, whose small letter is `distance`
// code points further.
struct Capitals {
  char32_t first, last;
  int step, distance;
};
constexpr auto capitals = std::to_array<Capitals>({
    {'A', 'Z', 1, 32},      {0xC0, 0xD6, 1, 32},   {0xD8, 0xDE, 1, 32},   {0x100, 0x12E, 2, 1},
    {0x132, 0x136, 2, 1},   {0x139, 0x147, 2, 1},  {0x14A, 0x176, 2, 1},  {0x178, 0x178, 1, -121},
    {0x179, 0x17D, 2, 1},   {0x218, 0x21E, 2, 1},  {0x386, 0x386, 1, 38}, {0x388, 0x38A, 1, 37},
    {0x38C, 0x38C, 1, 64},  {0x38E, 0x38F, 1, 63}, {0x391, 0x3A1, 1, 32}, {0x3A3, 0x3AB, 1, 32},
    {0x400, 0x40F, 1, 80},  {0x410, 0x42F, 1, 32}, {0x48A, 0x4BE, 2, 1},  {0x1E00, 0x1E94, 2, 1},
    {0x1EA0, 0x1EFE, 2, 1},
});

// Ranges in which a character that `capitals` does not cover may have another case.
constexpr auto cased_ranges = std::to_array<std::pair<char32_t, char32_t>>({
    {0xB5, 0xB5},
    {0x100, 0x2AF},
    {0x345, 0x345},
    {0x370, 0x58F},
    {0x10A0, 0x10FF},
    {0x13A0, 0x13FF},
    {0x1C80, 0x1FFF},
    {0x2126, 0x2184},
    {0x24B6, 0x24E9},
    {0x2C00, 0x2D2F},
    {0xA640, 0xA7FF},
    {0xAB30, 0xABBF},
    {0xFB00, 0xFB17},
    {0xFF21, 0xFF5A},
    {0x10400, 0x10DFF},
    {0x118A0, 0x118FF},
    {0x16E40, 0x16EDF},
    {0x1E900, 0x1E95F},
});

constexpr char32_t sharp_s = 0xDF, capital_sigma = 0x3A3, small_sigma = 0x3C3, final_sigma = 0x3C2;

struct Cases {
  char32_t capital, small;
};

Cases cases_of(char32_t point) {
  if (point == final_sigma) return {capital_sigma, final_sigma};
  for (const Capitals& range : capitals) {
    const auto is_capital = [&](char32_t each) {
      return each >= range.first && each <= range.last &&
             (each - range.first) % static_cast<char32_t>(range.step) == 0;
    };
    const auto distance = static_cast<char32_t>(range.distance);
    if (is_capital(point)) return {point, point + distance};
    if (is_capital(point - distance)) return {point - distance, point};
  }
  for (const auto& [first, last] : cased_ranges) {
    if (point < first || point > last) continue;
    std::string character;
    append_utf8(character, point);
    refuse("changing or ignoring the case of " + excerpt(character) + " is not supported");
  }
  return {point, point};
}

bool has_case(char32_t point) {
  const Cases cases = cases_of(point);
  return cases.capital != cases.small;
}

bool is_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return static_cast<unsigned char>(c) < 0x80; });
}

}  // namespace

std::string ascii_lower(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = is_letter(c) ? static_cast<char>(c | 0x20) : c;
  return out;
}

std::string ascii_upper(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = is_letter(c) ? static_cast<char>(c & ~0x20) : c;
  return out;
}

std::string_view trim_blanks(std::string_view text) {
  take_while(text, is_blank);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

bool is_one_of(std::string_view word, std::string_view words) {
  while (!words.empty()) {
    const std::size_t end = std::min(words.find(' '), words.size());
    if (words.substr(0, end) == word) return true;
    words.remove_prefix(std::min(end + 1, words.size()));
  }
  return false;
}

bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

std::string_view take_while(std::string_view& text, bool (*predicate)(char)) {
  const std::string_view taken(text.begin(), std::ranges::find_if_not(text, predicate));
  text.remove_prefix(taken.size());
  return taken;
}

std::string_view take_character(std::string_view& text) {
  std::size_t size = 1;
  while (size < text.size() && size < 4 && (text[size] & 0xC0) == 0x80) ++size;
  const std::string_view character = text.substr(0, size);
  text.remove_prefix(size);
  return character;
}

std::size_t count_characters(std::string_view text) {
  std::size_t count = 0;
  for (; !text.empty(); ++count) take_character(text);
  return count;
}

std::size_t skip_characters(std::string_view text, std::size_t count) {
  std::string_view rest = text;
  for (; count > 0 && !rest.empty(); --count) take_character(rest);
  return text.size() - rest.size();
}

char32_t code_point(std::string_view character) {
  char32_t point = static_cast<unsigned char>(character.front());
  if (character.size() > 1) point &= 0x7FU >> character.size();
  for (const char c : character.substr(1)) point = point << 6 | (c & 0x3F);
  return point;
}

void append_utf8(std::string& out, char32_t point) {
  if (point < 0x80) {
    out += static_cast<char>(point);
    return;
  }
  int following = 1;
  if (point >= 0x800) following = point < 0x10000 ? 2 : 3;
  out += static_cast<char>(0xFF80U >> following | point >> (6 * following));
  while (following-- > 0) out += static_cast<char>(0x80 | (point >> (6 * following) & 0x3F));
}

std::string to_lower(std::string_view text) {
  if (is_ascii(text)) return ascii_lower(text);
  std::string out;
  char32_t previous = 0;
  while (!text.empty()) {
    const char32_t point = code_point(take_character(text));
    std::string_view rest = text;
    const bool is_final = point == capital_sigma && has_case(previous) &&
                          (rest.empty() || !has_case(code_point(take_character(rest))));
    append_utf8(out, is_final ? final_sigma : cases_of(point).small);
    previous = point;
  }
  return out;
}

std::string to_upper(std::string_view text) {
  if (is_ascii(text)) return ascii_upper(text);
  std::string out;
  while (!text.empty()) {
    const char32_t point = code_point(take_character(text));
    if (point == sharp_s) {
      out += "SS";
    } else {
      append_utf8(out, cases_of(point).capital);
    }
  }
  return out;
}

std::string fold_case(std::string_view text) {
  if (is_ascii(text)) return ascii_lower(text);
  std::string out;
  while (!text.empty()) {
    const char32_t small = cases_of(code_point(take_character(text))).small;
    append_utf8(out, small == final_sigma ? small_sigma : small);
  }
  return out;
}

}  // namespace perdure::query::sql
