#include "engine/query/sql/types.h"

#include <bit>

#include "engine/base/bytes.h"
#include "engine/base/check.h"
#include "engine/query/sql/calendar.h"
#include "engine/query/sql/numbers.h"
#include "engine/query/sql/refusal.h"

namespace perdure::query::sql {
namespace {

constexpr std::uint64_t top_bit = std::uint64_t{1} << 63;
constexpr std::uint32_t top_bit_of_half = std::uint32_t{1} << 31;

// Maps the bits of a double to an integer of the same order. It is its own inverse.
std::int64_t flip_negative(std::int64_t bits) { return bits < 0 ? bits ^ INT64_MAX : bits; }
std::int64_t ordered_bits(double real) { return flip_negative(std::bit_cast<std::int64_t>(real)); }

Blob encode_wide(Wide number) {
  Blob blob("");
  put_be(blob.bytes, static_cast<std::uint64_t>(number >> 64) ^ top_bit);
  put_be(blob.bytes, static_cast<std::uint64_t>(number));
  return blob;
}

Wide decode_wide(std::string_view bytes) {
  CHECK(bytes.size() == 16);
  return Wide{static_cast<std::int64_t>(get_be<std::uint64_t>(bytes) ^ top_bit)} << 64 |
         get_be<std::uint64_t>(bytes.substr(8));
}

Blob encode_interval(const Interval& interval) {
  Blob blob = encode_wide(length_of(interval));
  put_be(blob.bytes, static_cast<std::uint32_t>(interval.months) ^ top_bit_of_half);
  put_be(blob.bytes, static_cast<std::uint32_t>(interval.days) ^ top_bit_of_half);
  return blob;
}

Interval decode_interval(std::string_view bytes) {
  CHECK(bytes.size() == 24);
  const auto field = [bytes](std::size_t at) {
    return static_cast<std::int32_t>(get_be<std::uint32_t>(bytes.substr(at)) ^ top_bit_of_half);
  };
  Interval interval{.months = field(16), .days = field(20)};
  interval.nanos =
      static_cast<std::int64_t>(decode_wide(bytes.substr(0, 16)) - length_of(interval));
  return interval;
}

std::string unit_name(int scale) {
  if (scale == 0) return "s";
  if (scale == 3) return "ms";
  return scale == 6 ? "µs" : "ns";
}

}  // namespace

DataType list_of(DataType element) {
  if (element.kind > Kind::timestamp || element.is(Kind::bytes)) {
    refuse("lists of " + name_of(element) + " are not supported");
  }
  element.element = std::exchange(element.kind, Kind::list);
  return element;
}

DataType element_of(DataType list) {
  CHECK(list.is(Kind::list));
  list.kind = std::exchange(list.element, Kind::null);
  return list;
}

DataType type_of_column(Type type) {
  switch (type) {
    case Type::text: return text_type;
    case Type::number: return int64_type;
    case Type::key:
    case Type::uint64: return uint64_type;
    case Type::uint32: return integer_type(32, true);
    case Type::truth: return boolean_type;
    case Type::time: return timestamp_type(3, 0);
    case Type::span: return duration_type(3);
    case Type::bytes: return bytes_type;
    case Type::list: return list_of(text_type);
    case Type::uint32_list: return list_of(integer_type(32, true));
  }
  return any_type;
}

std::string name_of(const DataType& type) {
  switch (type.kind) {
    case Kind::null: return "Null";
    case Kind::boolean: return "Boolean";
    case Kind::integer: return (type.is_unsigned ? "UInt" : "Int") + std::to_string(type.bits);
    case Kind::decimal:
      return "Decimal128(" + std::to_string(type.precision) + ", " + std::to_string(type.scale) +
             ")";
    case Kind::real: return "Float" + std::to_string(type.bits);
    case Kind::text: return "LargeUtf8";
    case Kind::bytes: return "LargeBinary";
    case Kind::date: return "Date32";
    case Kind::timestamp:
      return "Timestamp(" + unit_name(type.scale) +
             (type.zone ? ", \"" + zone_text(*type.zone) + "\")" : ")");
    case Kind::duration: return "Duration(" + unit_name(type.scale) + ")";
    case Kind::interval: return "Interval(MonthDayNano)";
    case Kind::list: return "List(" + name_of(element_of(type)) + ")";
    case Kind::json: return "JSON";
    case Kind::any: return "Any";
  }
  return "";
}

Datum integer_datum(Wide number) {
  return {.integer = number, .is_null = false, .held = Kind::integer};
}
Datum real_datum(double number) { return {.real = number, .is_null = false, .held = Kind::real}; }
Datum text_datum(std::string text) {
  return {.text = std::move(text), .is_null = false, .held = Kind::text};
}
Datum bytes_datum(std::string bytes) {
  return {.text = std::move(bytes), .is_null = false, .held = Kind::bytes};
}
Datum interval_datum(Interval interval) { return {.interval = interval, .is_null = false}; }

Wide length_of(const Interval& interval) {
  return (Wide{interval.months} * 30 + interval.days) * nanos_per_day + interval.nanos;
}

DataType held_type(const Datum& value) {
  if (value.held == Kind::integer) return int64_type;
  return value.held == Kind::real ? float64_type : DataType{.kind = value.held};
}

Wide power_of_ten(int exponent) {
  if (exponent > decimal_digits_max) refuse("a decimal has more than 38 digits");
  Wide power = 1;
  while (exponent-- > 0) power *= 10;
  return power;
}

bool fits(Wide number, const DataType& type) {
  if (type.is(Kind::decimal)) {
    const Wide limit = power_of_ten(type.precision);
    return number > -limit && number < limit;
  }
  int bits = type.is(Kind::date) ? 32 : 64;
  if (type.is(Kind::integer)) bits = type.bits;
  const Wide half = Wide{1} << (bits - 1);
  return type.is_unsigned ? number >= 0 && number < 2 * half : number >= -half && number < half;
}

Value encode(Datum value, const DataType& type) {
  if (value.is_null) return {};
  const auto low = static_cast<std::uint64_t>(value.integer);
  switch (type.is(Kind::any) ? value.held : type.kind) {
    case Kind::real: return type.is(Kind::any) ? Value(value.real) : ordered_bits(value.real);
    case Kind::decimal: return encode_wide(value.integer);
    case Kind::interval: return encode_interval(value.interval);
    case Kind::text:
    case Kind::list:
    case Kind::json: return std::move(value.text);
    case Kind::bytes: return Blob(std::move(value.text));
    default: return static_cast<std::int64_t>(type == uint64_type ? low ^ top_bit : low);
  }
}

Datum decode(Value value, const DataType& type) {
  if (const auto* number = std::get_if<std::int64_t>(&value)) {
    if (type.is(Kind::real)) return real_datum(std::bit_cast<double>(flip_negative(*number)));
    if (type == uint64_type) return integer_datum(static_cast<std::uint64_t>(*number) ^ top_bit);
    return integer_datum(*number);
  }
  if (const auto* real = std::get_if<double>(&value)) return real_datum(*real);
  if (auto* text = std::get_if<std::string>(&value)) return text_datum(std::move(*text));
  if (auto* blob = std::get_if<Blob>(&value)) {
    if (type.is(Kind::decimal)) return integer_datum(decode_wide(blob->bytes));
    if (type.is(Kind::interval)) return interval_datum(decode_interval(blob->bytes));
    return bytes_datum(std::move(blob->bytes));
  }
  return {};
}

Value encode_cell(Value value, Type type) {
  if (const auto* number = std::get_if<std::int64_t>(&value)) {
    return encode(integer_datum(*number), type_of_column(type));
  }
  const auto* text = std::get_if<std::string>(&value);
  if (text != nullptr && type == Type::time) {
    return static_cast<std::int64_t>(parse_timestamp(*text, 0) / 1'000'000);
  }
  if (text != nullptr && type == Type::span) {  // "PT1.500S"
    return static_cast<std::int64_t>(
        parse_decimal(text->substr(2, text->size() - 3), 3).value_or(0));
  }
  return value;
}

std::strong_ordering compare(const Datum& left, const Datum& right, const DataType& type) {
  if (type.is(Kind::any)) {
    if (left.held == right.held) return compare(left, right, held_type(left));
    if (left.held > Kind::real || right.held > Kind::real) return left.held <=> right.held;
    const auto real = [](const Datum& number) {
      return number.held == Kind::real ? number.real : static_cast<double>(number.integer);
    };
    return ordered_bits(real(left)) <=> ordered_bits(real(right));
  }
  switch (type.kind) {
    case Kind::real: return ordered_bits(left.real) <=> ordered_bits(right.real);
    case Kind::interval:
      return std::pair(length_of(left.interval), left.interval) <=>
             std::pair(length_of(right.interval), right.interval);
    case Kind::text:
    case Kind::bytes:
    case Kind::list:
    case Kind::json: return left.text <=> right.text;
    default: return left.integer <=> right.integer;
  }
}

}  // namespace perdure::query::sql
