// Makes a row of the table of settings (net/options.cpp) for each type of value: how it is read
// from text, checked against its range, and written as text.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/wire/values.h"
#include "net/config/addresses.h"
#include "net/options.h"
#include "net/units.h"

namespace perdure::net::option_types {

// A field of the settings, by a function that finds it.
template <class T>
using Find = T& (*)(Settings&);

template <class T>
T default_of(Find<T> find) {
  Settings defaults;
  return find(defaults);
}

struct Words {  // what every row has
  std::string_view name, doc;
};

Option row(const Words& words, std::string type, std::string placeholder, std::string default_text);

// A row for one field, which `parse` reads from text and `show` writes as text.
template <class T, class Parse, class Show>
Option field(const Words& words, std::string type, std::string placeholder, Find<T> find,
             Parse parse, Show show) {
  Option option = row(words, std::move(type), std::move(placeholder), show(default_of(find)));
  option.set = [find, parse](Settings& settings, std::string_view value) -> Result<void> {
    TRY(parsed, parse(value));
    find(settings) = static_cast<T>(std::move(parsed));
    return {};
  };
  option.get = [find, show](Settings settings) -> std::string { return show(find(settings)); };
  return option;
}

std::unexpected<Error> wrong_value(std::string_view value, const std::string& why);

template <class T>
struct Range {
  T least, most;
  Result<T> (*parse)(std::string_view);
  std::string (*show)(T);

  std::string text() const { return show(least) + " to " + show(most); }
  Result<T> operator()(std::string_view value) const {
    TRY(parsed, parse(value));
    if (parsed < least || parsed > most) return wrong_value(value, "is not in the range " + text());
    return parsed;
  }
};

Option with_range(Option option, std::string range);

std::string as_is(const std::string& value);
std::string number_as_text(std::uint64_t value);
std::string truth_as_text(std::optional<bool> is);

std::string list_as_text(const std::vector<std::string>& items);

// Other words for keywords, Restate's among them.
std::string standard_keyword(std::string_view value);

// Only a line ending is removed, because a path may contain blanks and quotes.
Option text(Words words, std::string placeholder, Find<std::string> find);

Option name(Words words, Find<std::string> find);

using ParseAddress = Result<std::string> (*)(std::string_view, std::string_view);

// The default supplies a missing host or port.
Option address(Words words, Find<std::string> find, ParseAddress complete = tcp_address);

template <class Int>
Option number(Words words, std::uint64_t least, std::uint64_t most, Find<Int> find) {
  const Range<std::uint64_t> range{least, most, parse_number, number_as_text};
  return with_range(field(words, "integer", "N", find, range, number_as_text), range.text());
}

Option number_or_no_end(Words words, std::uint64_t least, std::uint64_t most,
                        Find<std::optional<std::uint64_t>> find);

template <class Int>
Option bytes(Words words, std::uint64_t least, std::uint64_t most, Find<Int> find) {
  const Range<std::uint64_t> range{least, most, parse_bytes, bytes_as_text};
  return with_range(field(words, "size", "SIZE", find, range, bytes_as_text), range.text());
}

// A size per second. "unlimited" stands for 0, where the range includes that.
Option rate(Words words, std::uint64_t least, std::uint64_t most, Find<std::uint64_t> find);

template <class Span>
Option duration(Words words, Duration least, Duration most, Find<Span> find) {
  const Range<Duration> range{least, most, parse_duration, duration_as_text};
  const auto parse = [range](std::string_view value) -> Result<Span> {
    TRY(parsed, range(value));
    return std::chrono::duration_cast<Span>(parsed);
  };
  return with_range(field(words, "duration", "DURATION", find, parse, duration_as_text),
                    range.text());
}

Option truth(Words words, Find<bool> find);

Option truth_or_neither(Words words, Find<std::optional<bool>> find);

template <class Enum>
Option choice(Words words, std::vector<std::pair<std::string, Enum>> values, Find<Enum> find) {
  std::string type = "one of: ", placeholder;
  for (const auto& [word, value] : values) {
    type += (placeholder.empty() ? "" : ", ") + word;
    placeholder += (placeholder.empty() ? "" : "|") + word;
  }
  const auto parse = [values, type](std::string_view text) -> Result<Enum> {
    for (const auto& [word, value] : values) {
      if (word == wire::keyword_of(text) || word == standard_keyword(text)) return value;
    }
    return wrong_value(text, "is not " + type);
  };
  const auto show = [values](Enum value) {
    return std::ranges::find(values, value, &std::pair<std::string, Enum>::second)->first;
  };
  return field(words, type, placeholder, find, parse, show);
}

// `item` is the placeholder of one item.
Option list(Words words, std::string_view items, std::string_view item,
            Result<std::string> (*parse_item)(std::string_view),
            Find<std::vector<std::string>> find);

}  // namespace perdure::net::option_types
