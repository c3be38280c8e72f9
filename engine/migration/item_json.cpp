#include "engine/migration/item_json.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/base/number.h"
#include "engine/serverless/encoding.h"
#include "engine/wire/base64.h"
#include "engine/wire/json.h"

namespace perdure::migration {
namespace {

using nlohmann::json;
using wire::detail::is_optional;
using wire::detail::is_vector;
using wire::detail::Scalar;

constexpr std::uint64_t exact_number_max = std::uint64_t{1} << 53;  // of jq and JavaScript

template <class... Names>
constexpr auto names(Names... all) {
  return std::array<std::string_view, sizeof...(all)>{all...};
}

// The names of an enum's values from 0 on, or of a variant's alternatives from 1 on.
template <class T>
constexpr auto names_of = names();
template <>
constexpr auto names_of<Item> =
    names("cluster", "invocation", "entry", "turn", "lock", "queued", "state", "promise",
          "promise_expiry", "state_expiry", "last_use", "rate", "schedule", "topic_position",
          "omission", "end");
template <>
constexpr auto names_of<tables::Status> = names("scheduled", "active", "suspended", "paused");
template <>
constexpr auto names_of<wire::Outcome> = names("value", "failure");
template <>
constexpr auto names_of<wire::ServiceType> = names("service", "virtual_object", "workflow");
template <>
constexpr auto names_of<wire::HandlerType> = names("plain", "exclusive", "shared", "workflow");
template <>
constexpr auto names_of<tables::FlowStage> =
    names("idle", "waiting", "requesting", "running", "backing_off");

constexpr std::array<std::pair<int, int>, 3> entry_type_ranges = {
    std::pair(0x0400, 0x0414), std::pair(0x8002, 0x8013), std::pair(0xFBFF, 0xFBFF)};

std::optional<wire::MessageType> entry_type_named(std::string_view name) {
  for (const auto& [first, last] : entry_type_ranges) {
    for (int number = first; number <= last && name != "unknown"; ++number) {
      const auto type = static_cast<wire::MessageType>(number);
      if (wire::name_of(type) == name) return type;
    }
  }
  return std::nullopt;
}

// --- writing ---

void write_number(std::string& out, std::uint64_t number) {
  const std::string_view quote = number > exact_number_max ? "\"" : "";
  out.append(quote).append(std::to_string(number)).append(quote);
}

void write_bytes(std::string& out, std::string_view bytes) {
  const auto is_control = [](unsigned char c) { return c < ' ' && c != '\n' && c != '\t'; };
  if (std::ranges::none_of(bytes, is_control) && wire::utf8_prefix(bytes) == bytes.size())
    return wire::append_json(out, bytes);
  wire::append_base64(out.append(R"({"base64":")"), bytes);
  out += "\"}";
}

void separate(std::string& out) {
  if (out.back() != '{' && out.back() != '[') out += ',';
}

void write_name(std::string& out, std::string_view name) {
  separate(out);
  out.append(1, '"').append(name).append("\":");
}

template <class T>
bool is_left_out(const T& value) {
  if constexpr (wire::RawBytes<T>) {
    return false;
  } else if constexpr (std::is_same_v<T, IntervalSet>) {
    return value.empty();
  } else if constexpr (wire::Message<T>) {
    return T::fields(
        [&](const auto&... field) { return (is_left_out(value.*field.member) && ...); });
  } else {
    return wire::detail::is_zero(value);
  }
}

template <Scalar T>
void write_scalar(std::string& out, const T& value) {
  const std::uint64_t number = wire::detail::to_varint(value);
  if constexpr (std::is_same_v<T, bool>) {
    out += value ? "true" : "false";
  } else if constexpr (!names_of<T>.empty()) {
    wire::append_json(out, names_of<T>.at(number));
  } else if constexpr (std::is_same_v<T, wire::MessageType>) {
    if (!entry_type_named(wire::name_of(value))) return write_number(out, number);
    wire::append_json(out, wire::name_of(value));
  } else {
    write_number(out, number);
  }
}

template <class T>
void write_value(std::string& out, const T& value);

template <class T>
void write_member(std::string& out, std::string_view name, const T& value) {
  if (is_left_out(value)) return;
  write_name(out, name);
  write_value(out, value);
}

template <class T>
void write_value(std::string& out, const T& value) {
  if constexpr (Scalar<T>) {
    write_scalar(out, value);
  } else if constexpr (std::is_same_v<T, std::string>) {
    write_bytes(out, value);
  } else if constexpr (wire::RawBytes<T>) {
    wire::append_json(out, value.text());
  } else if constexpr (is_optional<T>::value) {
    write_value(out, value.value());
  } else if constexpr (std::is_same_v<T, IntervalSet>) {
    std::vector<std::vector<std::uint64_t>> pairs;
    for (const auto& [first, last] : value.intervals()) pairs.push_back({first, last});
    write_value(out, pairs);
  } else if constexpr (is_vector<T>::value) {
    out += '[';
    for (const auto& each : value) {
      separate(out);
      write_value(out, each);
    }
    out += ']';
  } else if constexpr (wire::Message<T>) {
    out += '{';
    T::fields(
        [&](const auto&... field) { (write_member(out, field.name, value.*field.member), ...); });
    out += '}';
  } else if constexpr (!std::is_same_v<T, std::monostate>) {
    static_assert(names_of<T>.size() + 1 == std::variant_size_v<T>);
    out += '{';
    write_name(out, names_of<T>.at(value.index() - 1));
    std::visit([&out](const auto& alternative) { write_value(out, alternative); }, value);
    out += '}';
  }
}

// --- reading ---

// Each function returns false after an error.
class ItemReader {
 public:
  template <class T>
  bool read(json& from, T& value) {
    if constexpr (Scalar<T>) {
      return read_scalar(from, value);
    } else if constexpr (wire::RawBytes<T>) {
      const Result<T> id = T::from_text(text_in(from));
      value = id.value_or(T());
      return id || refuse(id.error().detail);
    } else if constexpr (is_optional<T>::value) {
      return read(from, value.emplace());
    } else if constexpr (is_vector<T>::value) {
      if (!from.is_array()) return refuse("expected an array");
      return std::ranges::all_of(from,
                                 [&](json& each) { return read(each, value.emplace_back()); });
    } else if constexpr (wire::Message<T>) {
      return read_message(from, value);
    } else {
      if (!from.is_object() || from.size() != 1) return refuse("expected an object with one field");
      return read_alternative<1>(from.begin().key(), from.front(), value) ||
             within(from.begin().key());
    }
  }

  bool read(json& from, bool& value) {
    value = from == true;
    return from.is_boolean() || refuse("expected true or false");
  }

  bool read(json& from, std::string& bytes) {
    if (from.is_string()) {
      bytes = std::move(from.get_ref<std::string&>());
      return true;
    }
    if (from.size() != 1 || !from.contains("base64") || !from.front().is_string())
      return refuse(R"(expected text or {"base64": ...})");
    Result<std::string> decoded = wire::decode_base64(text_in(from.front()));
    if (decoded) bytes = std::move(*decoded);
    return decoded || refuse(decoded.error().detail);
  }

  bool read(json& from, IntervalSet& set) {
    std::vector<std::vector<std::uint32_t>> pairs;
    if (!read(from, pairs)) return false;
    std::vector<IntervalSet::Interval> intervals;
    for (const std::vector<std::uint32_t>& pair : pairs) {
      if (pair.size() != 2 || pair[1] < pair[0] ||
          (!intervals.empty() && pair[0] <= intervals.back().last))
        return refuse("expected ascending pairs of a first and a last number");
      intervals.push_back({pair[0], pair[1]});
    }
    set = IntervalSet::from(std::move(intervals));
    return true;
  }

  std::string error() const { return path_.empty() ? why_ : path_.substr(1) + ": " + why_; }

 private:
  static std::string_view text_in(const json& from) {
    return from.is_string() ? from.get_ref<const std::string&>() : std::string_view();
  }

  template <Scalar T>
  bool read_scalar(const json& from, T& value) {
    std::optional<std::uint64_t> number =
        from.is_number_unsigned() ? from.get<std::uint64_t>() : number_in(text_in(from));
    if constexpr (!names_of<T>.empty()) {
      number = std::ranges::find(names_of<T>, text_in(from)) - names_of<T>.begin();
      if (number == names_of<T>.size()) return refuse("this release does not know the value");
    } else if constexpr (std::is_same_v<T, wire::MessageType>) {
      if (const auto type = entry_type_named(text_in(from))) number = std::to_underlying(*type);
    }
    if (!number) return refuse("expected a whole number that is not negative");
    value = wire::detail::from_varint<T>(*number);
    return wire::detail::to_varint(value) == *number || refuse("the number is too large");
  }

  template <wire::Message T>
  bool read_message(json& from, T& value) {
    if (!from.is_object()) return refuse("expected an object");
    wire::detail::make_zero(value);
    for (auto& member : from.get_ref<json::object_t&>()) {
      const bool is_read = T::fields([&](const auto&... field) {
        return ((field.name == member.first && read(member.second, value.*field.member)) || ...);
      });
      if (!is_read) return within(member.first);
    }
    return true;
  }

  template <std::size_t index, class Variant>
  bool read_alternative(std::string_view name, json& from, Variant& value) {
    if (names_of<Variant>[index - 1] == name) return read(from, value.template emplace<index>());
    if constexpr (index < names_of<Variant>.size())
      return read_alternative<index + 1>(name, from, value);
    return false;
  }

  bool refuse(std::string_view why) {
    why_ = why;
    return false;
  }

  bool within(const std::string& name) {
    constexpr std::size_t shown_bytes_max = 64;
    path_.insert(0, "." + name.substr(0, shown_bytes_max));
    return why_.empty() && refuse("this release does not know the field");
  }

  std::string path_, why_;
};

}  // namespace

void append_line(std::string& out, const Item& item) {
  write_value(out, item);
  out += '\n';
}

Result<Item> item_of_line(std::string_view line) {
  TRY(parsed, wire::json_from_text<json>(line));
  ItemReader reader;
  Result<Item> item(std::in_place);
  if (!reader.read(parsed, *item)) item = fail(Code::invalid, reader.error());
  return item;
}

std::string_view kind_of_line(std::string_view line) {
  line.remove_prefix(std::min<std::size_t>(2, line.size()));
  return line.substr(0, line.find('"'));
}

}  // namespace perdure::migration
