#include "engine/wire/values.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <optional>
#include <set>

#include "engine/wire/time_text.h"

namespace perdure::wire {
namespace values {
namespace {

__extension__ using Wide = unsigned __int128;
using std::chrono::milliseconds;

constexpr std::string_view blanks = " \t\r\n";
constexpr std::size_t digits_max = 20;  // of each of the whole part and the fraction

bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

std::string_view trimmed(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

std::string lowered(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return lower;
}

// The bare value, with ordinary spaces for the no-break spaces of text copied from a web page.
std::string plain(std::string_view text) {
  std::string result(text);
  for (const std::string_view space : {"\xC2\xA0", "\xE2\x80\xAF", "\xE2\x80\x89"}) {
    for (std::size_t at = 0; (at = result.find(space, at)) != std::string::npos;) {
      result.replace(at, space.size(), " ");
    }
  }
  return std::string(bare_value(result));
}

std::unexpected<Error> refuse(std::string_view text, const std::string& why) {
  return fail(Code::invalid, "'" + std::string(text) + "' " + why);
}

std::size_t leading_digits(std::string_view text) {
  return static_cast<std::size_t>(std::ranges::find_if_not(text, is_digit) - text.begin());
}

// A non-negative decimal number: whole + fraction / scale.
struct Decimal {
  Wide whole = 0;
  Wide fraction = 0;
  Wide scale = 1;
  // The separator if the number has the form 1,500 or 1.500, which locales read differently.
  char lone_separator = 0;

  Wide times(std::uint64_t unit) const { return whole * unit + fraction * unit / scale; }
  bool is_exact(std::uint64_t unit) const { return fraction * unit % scale == 0; }
};

// Takes groups of three digits such as ",048,576" off the front of `text` and returns the digits.
// One group behind a comma or a dot could be a fraction, and stays.
std::string take_groups(std::string_view& text) {
  if (text.empty() || !std::string_view(",.' ").contains(text.front())) return "";
  const char separator = text.front();
  std::string digits;
  std::string_view rest = text;
  while (rest.starts_with(separator) && leading_digits(rest.substr(1)) == 3) {
    digits += rest.substr(1, 3);
    rest.remove_prefix(4);
  }
  if (digits.size() == 3 && (separator == ',' || separator == '.')) return "";
  text = rest;
  return digits;
}

Wide wide_of(std::string_view digits) {
  Wide number = 0;
  for (const char c : digits) number = number * 10 + static_cast<unsigned>(c - '0');
  return number;
}

// Takes a number off the front of `text`. One that exceeds 64 bits is returned as 2^64.
std::optional<Decimal> take_decimal(std::string_view& text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  std::string whole;
  while (!text.empty() && (is_digit(text.front()) || (text.front() == '_' && !whole.empty()))) {
    if (text.front() != '_') whole += text.front();
    text.remove_prefix(1);
  }
  const bool is_first_group = !whole.empty() && whole.size() <= 3 && whole.front() != '0';
  const std::string groups = is_first_group ? take_groups(text) : "";
  whole += groups;

  Decimal number;
  const bool has_point = text.starts_with('.') || (text.starts_with(',') && !whole.empty());
  const std::size_t places = has_point ? leading_digits(text.substr(1)) : 0;
  if (whole.empty() && places == 0) return std::nullopt;
  if (places > 0) {
    if (is_first_group && groups.empty() && places == 3) number.lone_separator = text.front();
    const std::string_view fraction = text.substr(1, std::min(places, digits_max));
    number.fraction = wide_of(fraction);
    for (std::size_t i = 0; i < fraction.size(); ++i) number.scale *= 10;
    text.remove_prefix(1 + places);
  }
  whole.erase(0, whole.find_first_not_of('0'));
  const Wide too_large = Wide{1} << 64;
  number.whole = whole.size() > digits_max ? too_large : std::min(wide_of(whole), too_large);
  return number;
}

std::unexpected<Error> ambiguous_separator(std::string_view text, char separator) {
  return refuse(text, std::string("is ambiguous: '") + separator +
                          "' may separate thousands or decimals; leave it out, or use a decimal "
                          "point with fewer digits");
}

// The factor that "k", "e6" or no suffix stands for.
std::optional<std::uint64_t> factor_of(std::string_view suffix) {
  if (suffix.empty()) return 1;
  if (suffix == "k" || suffix == "K") return 1'000;
  if (suffix == "M") return 1'000'000;
  if (!suffix.starts_with('e') && !suffix.starts_with('E')) return std::nullopt;
  suffix.remove_prefix(suffix.substr(1).starts_with('+') ? 2 : 1);
  if (suffix.empty() || suffix.size() > 2 || leading_digits(suffix) != suffix.size()) {
    return std::nullopt;
  }
  constexpr Wide exponent_max = 18;
  if (wide_of(suffix) > exponent_max) return std::nullopt;
  std::uint64_t factor = 1;
  for (Wide i = 0; i < wide_of(suffix); ++i) factor *= 10;
  return factor;
}

struct SizePrefix {
  std::string_view letter, decimal_word, binary_word;
  std::uint64_t decimal, binary;
};
constexpr std::array<SizePrefix, 4> size_prefixes{
    {{"k", "kilo", "kibi", 1'000, 1ULL << 10},
     {"m", "mega", "mebi", 1'000'000, 1ULL << 20},
     {"g", "giga", "gibi", 1'000'000'000, 1ULL << 30},
     {"t", "tera", "tebi", 1'000'000'000'000, 1ULL << 40}}};

// `unit` is in lower case.
std::optional<std::uint64_t> bytes_in(const std::string& unit) {
  const auto is_word = [&unit](std::string_view prefix) {
    return unit == std::string(prefix) + "byte" || unit == std::string(prefix) + "bytes";
  };
  if (unit == "b" || is_word("")) return 1;
  for (const SizePrefix& prefix : size_prefixes) {
    const std::string letter(prefix.letter);
    if (unit == letter + "b" || is_word(prefix.decimal_word)) return prefix.decimal;
    if (unit == letter + "ib" || unit == letter + "i" || is_word(prefix.binary_word)) {
      return prefix.binary;
    }
  }
  return std::nullopt;
}

std::unexpected<Error> not_a_duration(std::string_view text) {
  return refuse(text, "is not a duration like 500ms, 10s, 5m, 24h or 7d");
}

// Sums parts such as "1.5 Days" and "30m", in any order. `shown` is the text for messages.
Result<milliseconds> sum_of_parts(std::string_view text, std::string_view shown) {
  Wide total = 0;
  std::set<milliseconds::rep> units;
  while (!text.empty()) {
    const std::optional<Decimal> number = take_decimal(text);
    if (!number) return not_a_duration(shown);
    text = trimmed(text);
    const std::string_view unit(text.begin(), std::ranges::find_if_not(text, is_letter));
    text.remove_prefix(unit.size());
    if (unit == "M") return refuse(shown, "is ambiguous: M may mean minutes or months; write min");
    const Result<milliseconds> one = duration_from_text("1" + lowered(unit));
    if (!one && one.error().detail.contains("days or smaller")) {
      return refuse(shown, "has no fixed length: write months and years as days, like 30d");
    }
    // Units below a millisecond, which `one` rounds up, are left to duration_from_text().
    const auto two = duration_from_text("2" + lowered(unit));
    if (!one || !two || *two != *one * 2) return not_a_duration(shown);
    if (!units.insert(one->count()).second) return not_a_duration(shown);
    const auto length = static_cast<std::uint64_t>(one->count());
    total += number->times(length) + (number->is_exact(length) ? 0 : 1);
    text.remove_prefix(std::min(text.find_first_not_of(", \t"), text.size()));
    if (lowered(text.substr(0, 4)) == "and ") text = trimmed(text.substr(4));
  }
  if (units.empty()) return not_a_duration(shown);
  if (total > static_cast<Wide>(duration_text_max.count())) return refuse(shown, "is too large");
  return milliseconds(static_cast<milliseconds::rep>(total));
}

// True if `text` has a number like 1,500 anywhere.
bool has_ambiguous_comma(std::string_view text) {
  while (!text.empty()) {
    if (!is_digit(text.front())) {
      text.remove_prefix(1);
    } else if (take_decimal(text).value_or(Decimal()).lone_separator == ',') {
      return true;
    }
  }
  return false;
}

}  // namespace
}  // namespace values

std::string_view bare_value(std::string_view text) {
  text = values::trimmed(text);
  const bool is_quoted = text.size() >= 2 && text.front() == text.back() &&
                         (text.front() == '"' || text.front() == '\'');
  return is_quoted ? values::trimmed(text.substr(1, text.size() - 2)) : text;
}

std::string keyword_of(std::string_view text) {
  std::string word = values::lowered(values::plain(text));
  std::ranges::replace(word, '_', '-');
  return word;
}

Result<std::uint64_t> integer_value(std::string_view text) {
  const auto wrong = [text] { return values::refuse(text, "is not a non-negative integer"); };
  const std::string bare = values::plain(text);
  std::string_view rest = bare;
  if (rest.starts_with("0x") || rest.starts_with("0X")) {
    std::uint64_t number = 0;
    const char* const end = bare.data() + bare.size();
    const auto [stopped, error] = std::from_chars(bare.data() + 2, end, number, 16);
    if (error != std::errc() || stopped != end) return wrong();
    return number;
  }
  const std::optional<values::Decimal> number = values::take_decimal(rest);
  const std::optional<std::uint64_t> factor = values::factor_of(values::trimmed(rest));
  if (!number || !factor) return wrong();
  // An integer has no use for three decimals, so a comma before three digits groups thousands.
  const bool is_grouped = number->lone_separator == ',' && *factor == 1;
  if (number->lone_separator == (*factor == 1 ? '.' : ',')) {
    return values::ambiguous_separator(text, number->lone_separator);
  }
  const std::uint64_t unit = is_grouped ? 1'000 : *factor;
  if (!number->is_exact(unit)) return wrong();
  if (number->times(unit) > std::numeric_limits<std::uint64_t>::max()) {
    return values::refuse(text, "is too large");
  }
  return static_cast<std::uint64_t>(number->times(unit));
}

Result<std::uint64_t> size_value(std::string_view text) {
  const auto wrong = [text] {
    return values::refuse(text, "is not a size like 64MiB, 512KB or 4096");
  };
  const std::string bare = values::plain(text);
  std::string_view rest = bare;
  const std::optional<values::Decimal> number = values::take_decimal(rest);
  if (!number) return wrong();
  const std::string amount = bare.substr(0, bare.size() - rest.size());
  const std::string unit = values::lowered(values::trimmed(rest));
  if (unit.size() == 1 && std::string_view("kmgt").contains(unit)) {
    // Kubernetes reads 16M as 16,000,000; the JVM, Docker and nginx read it as 16,777,216.
    const std::string size = amount + static_cast<char>(unit.front() - 'a' + 'A');
    return values::refuse(text, "is ambiguous: write " + size + "iB for powers of 1024 or " + size +
                                    "B for powers of 1000");
  }
  const std::optional<std::uint64_t> factor = values::bytes_in(unit);
  values::Wide bytes = 0;
  if (factor.value_or(1) == 1) {
    const Result<std::uint64_t> count = integer_value(factor ? amount : bare);
    if (!count) return wrong();
    bytes = *count;
  } else {
    if (number->lone_separator == ',') return values::ambiguous_separator(text, ',');
    bytes = number->times(*factor);
  }
  if (bytes > static_cast<values::Wide>(std::numeric_limits<std::int64_t>::max())) {
    return values::refuse(text, "is too large");
  }
  return static_cast<std::uint64_t>(bytes);
}

Result<std::chrono::milliseconds> duration_value(std::string_view text) {
  const std::string bare = values::plain(text);
  if (bare == "0") return std::chrono::milliseconds(0);
  // In ISO 8601 a comma is always a decimal sign.
  const bool is_iso = bare.find_first_of("Pp") <= 1;
  if (!is_iso && values::has_ambiguous_comma(bare)) return values::ambiguous_separator(text, ',');
  const Result<std::chrono::milliseconds> strict = duration_from_text(bare);
  if (strict) return *strict;
  if (is_iso) return values::refuse(text, "is not an ISO 8601 duration: " + strict.error().detail);
  return values::sum_of_parts(bare, text);
}

Result<bool> boolean_value(std::string_view text) {
  const std::string word = keyword_of(text);
  for (const std::string_view yes : {"true", "t", "yes", "y", "on", "1", "enable", "enabled"}) {
    if (word == yes) return true;
  }
  for (const std::string_view no : {"false", "f", "no", "n", "off", "0", "disable", "disabled"}) {
    if (word == no) return false;
  }
  return values::refuse(text, "is not true or false");
}

std::vector<std::string> list_value(std::string_view text) {
  const std::string bare = values::plain(text);
  std::string_view rest = bare;
  // Brackets also enclose IPv6 addresses, as in "[::1]" and "[::1]:1,[::2]".
  const std::string_view first = rest.substr(0, rest.find(']'));
  const bool is_address = std::ranges::count(first, ':') >= 2 &&
                          first.find_first_of(",\"' [/", 1) == std::string_view::npos;
  if (rest.starts_with('[') && rest.ends_with(']') && !is_address) {
    rest = rest.substr(1, rest.size() - 2);
  }
  std::vector<std::string> items;
  while (!rest.empty()) {
    const std::string_view item = rest.substr(0, rest.find_first_of(",; \t\r\n\"'"));
    if (!item.empty()) items.emplace_back(item);
    rest.remove_prefix(std::min(item.size() + 1, rest.size()));
  }
  return items;
}

}  // namespace perdure::wire
