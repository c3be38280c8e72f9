#include "net/config/option_types.h"

#include <map>

namespace perdure::net::option_types {

Option row(const Words& words, std::string type, std::string placeholder,
           std::string default_text) {
  Option option;
  option.name = words.name;
  option.doc = words.doc;
  option.type = std::move(type);
  option.placeholder = std::move(placeholder);
  option.default_text = std::move(default_text);
  return option;
}

std::unexpected<Error> wrong_value(std::string_view value, const std::string& why) {
  return fail(Code::invalid, "'" + std::string(value) + "' " + why);
}

Option with_range(Option option, std::string range) {
  option.range = std::move(range);
  return option;
}

std::string as_is(const std::string& value) { return value; }
std::string number_as_text(std::uint64_t value) { return std::to_string(value); }
std::string truth_as_text(std::optional<bool> is) { return !is ? "" : *is ? "true" : "false"; }

std::string list_as_text(const std::vector<std::string>& items) {
  std::string joined;
  for (const std::string& item : items) joined += (joined.empty() ? "" : ",") + item;
  return joined;
}

std::string standard_keyword(std::string_view value) {
  static const std::map<std::string, std::string> synonyms = {{"trace", "debug"},
                                                              {"information", "info"},
                                                              {"warning", "warn"},
                                                              {"err", "error"},
                                                              {"text", "pretty"},
                                                              {"plain", "pretty"},
                                                              {"compact", "pretty"},
                                                              {"infinite", "unlimited"},
                                                              {"infinity", "unlimited"},
                                                              {"inf", "unlimited"},
                                                              {"http-ingress", "ingress"},
                                                              {"log-server", "log"},
                                                              {"metadata-server", "metadata"}};
  const std::string word = wire::keyword_of(value);
  const auto found = synonyms.find(word);
  return found == synonyms.end() ? word : found->second;
}

Option text(Words words, std::string placeholder, Find<std::string> find) {
  const bool is_required = !default_of(find).empty();
  const auto parse = [is_required](std::string_view value) -> Result<std::string> {
    if (value.empty() && is_required) return fail(Code::invalid, "the value must not be empty");
    return std::string(is_required ? value : value.substr(0, value.find_last_not_of("\r\n") + 1));
  };
  return field(words, "string", std::move(placeholder), find, parse, as_is);
}

Option name(Words words, Find<std::string> find) {
  const auto parse = [](std::string_view value) -> Result<std::string> {
    const std::string_view bare = wire::bare_value(value);
    const bool plain = std::ranges::all_of(bare, [](char c) {
      return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
             c == '.' || c == '_' || c == '-';
    });
    if (plain && !bare.empty() && bare.size() <= 64) return std::string(bare);
    return wrong_value(
        value, "is not a valid name: use 1 to 64 letters, digits, dots, underscores or dashes");
  };
  return with_range(field(words, "name", "NAME", find, parse, as_is),
                    "1 to 64 characters from a-z A-Z 0-9 . _ -");
}

Option address(Words words, Find<std::string> find, ParseAddress complete) {
  const auto parse = [complete, usual = default_of(find)](std::string_view value) {
    return complete(value, usual);
  };
  return field(words, "address", "HOST:PORT", find, parse, as_is);
}

Option number_or_no_end(Words words, std::uint64_t least, std::uint64_t most,
                        Find<std::optional<std::uint64_t>> find) {
  const Range<std::uint64_t> range{least, most, parse_number, number_as_text};
  const auto parse = [range](std::string_view value) -> Result<std::optional<std::uint64_t>> {
    if (standard_keyword(value) == "unlimited") return std::nullopt;
    TRY(parsed, range(value));
    return parsed;
  };
  const auto show = [](std::optional<std::uint64_t> value) {
    return value ? std::to_string(*value) : "unlimited";
  };
  return with_range(field(words, "integer or unlimited", "N|unlimited", find, parse, show),
                    range.text());
}

Option rate(Words words, std::uint64_t least, std::uint64_t most, Find<std::uint64_t> find) {
  Option option = bytes(words, least, most, find);
  option.set = [set = option.set, least](Settings& settings, std::string_view value) {
    const std::string word = standard_keyword(value);
    if (word == "unlimited" && least == 0) return set(settings, "0");
    const bool has_suffix = word.ends_with("/s") || word.ends_with("/sec");
    return set(settings, has_suffix
                             ? wire::bare_value(value).substr(0, wire::bare_value(value).rfind('/'))
                             : value);
  };
  return option;
}

Option truth(Words words, Find<bool> find) {
  return field(words, "true or false", "true|false", find, parse_truth, truth_as_text);
}

Option truth_or_neither(Words words, Find<std::optional<bool>> find) {
  return field(words, "true or false", "true|false", find, parse_truth, truth_as_text);
}

Option list(Words words, std::string_view items, std::string_view item,
            Result<std::string> (*parse_item)(std::string_view),
            Find<std::vector<std::string>> find) {
  const auto parse = [parse_item](std::string_view value) -> Result<std::vector<std::string>> {
    std::vector<std::string> parts = wire::list_value(value);
    for (std::string& part : parts) {
      TRY(parsed, parse_item(part));
      part = parsed;
    }
    return parts;
  };
  return field(words, "comma-separated " + std::string(items), std::string(item) + ",...", find,
               parse, list_as_text);
}

}  // namespace perdure::net::option_types
