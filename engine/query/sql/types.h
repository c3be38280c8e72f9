// engine/query/sql/types.h
//
// The types of SQL expressions, which are those of Arrow, and how SQLite holds their values.
//
// SQLite compares, sorts and groups the values without knowing their types. Each type is therefore
// stored in a form whose order in SQLite is the order of the type:
//
//     boolean, integer, date,     INTEGER: the number. UInt64 has its top bit flipped.
//     timestamp, duration
//     real                        INTEGER: the bits, in IEEE 754's total order (REAL has no NaN)
//     decimal                     BLOB: 16 bytes, big-endian, with the sign bit flipped
//     interval                    BLOB: its length, like a decimal, and then its months and days
//     text, json, list            TEXT. A list is a JSON array.
//     bytes                       BLOB
//     any                         whatever one of SQLite's own functions returned
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "engine/query/table.h"

namespace perdure::query::sql {

__extension__ using Wide = __int128;

enum class Kind : std::uint8_t {
  null,  // the type of the literal NULL
  boolean,
  integer,
  decimal,
  real,
  text,
  bytes,
  date,
  timestamp,
  duration,
  interval,
  list,
  json,  // a value inside a JSON document: the result of `->`
  any,   // each value has a type of its own
};

struct DataType {
  Kind kind = Kind::null;
  Kind element = Kind::null;  // Of a list. The other fields then describe the element.
  bool is_unsigned = false;
  int bits = 0;             // of an integer or a real
  int precision = 0;        // of a decimal
  int scale = 0;            // digits after the point of a decimal, or of the seconds of a time
  std::optional<int> zone;  // of a timestamp: minutes east of UTC

  bool operator==(const DataType&) const = default;
  constexpr bool is(Kind other) const { return kind == other; }
  constexpr bool is_number() const {
    return is(Kind::integer) || is(Kind::decimal) || is(Kind::real);
  }
};

constexpr int decimal_digits_max = 38;

constexpr DataType integer_type(int bits, bool is_unsigned = false) {
  return {.kind = Kind::integer, .is_unsigned = is_unsigned, .bits = bits};
}
constexpr DataType decimal_type(int precision, int scale) {
  return {.kind = Kind::decimal,
          .precision = precision < decimal_digits_max ? precision : decimal_digits_max,
          .scale = scale < decimal_digits_max ? scale : decimal_digits_max};
}
constexpr DataType timestamp_type(int scale, std::optional<int> zone = std::nullopt) {
  return {.kind = Kind::timestamp, .scale = scale, .zone = zone};
}
constexpr DataType duration_type(int scale) { return {.kind = Kind::duration, .scale = scale}; }

constexpr DataType null_type{};
constexpr DataType boolean_type{.kind = Kind::boolean};
constexpr DataType int32_type = integer_type(32);
constexpr DataType int64_type = integer_type(64);
constexpr DataType uint64_type = integer_type(64, true);
constexpr DataType float32_type{.kind = Kind::real, .bits = 32};
constexpr DataType float64_type{.kind = Kind::real, .bits = 64};
constexpr DataType text_type{.kind = Kind::text};
constexpr DataType bytes_type{.kind = Kind::bytes};
constexpr DataType date_type{.kind = Kind::date};
constexpr DataType interval_type{.kind = Kind::interval};
constexpr DataType json_type{.kind = Kind::json};
constexpr DataType any_type{.kind = Kind::any};

// Refuses elements that do not survive a round trip through JSON.
DataType list_of(DataType element);
DataType element_of(DataType list);

// The type that a table's column has in SQL.
DataType type_of_column(Type);

// The name that Arrow gives the type, such as `Timestamp(ms, "+00:00")`.
std::string name_of(const DataType&);

struct Interval {
  std::int32_t months = 0;
  std::int32_t days = 0;
  std::int64_t nanos = 0;
  auto operator<=>(const Interval&) const = default;
};

// In nanoseconds. As in PostgreSQL, a day counts as 24 hours and a month as 30 days.
Wide length_of(const Interval&);

// A value outside of SQLite. Its DataType says which member holds it.
struct Datum {
  Wide integer = 0;  // also a boolean, a decimal without its point, and days or ticks of a time
  double real = 0;
  std::string text;  // also bytes
  Interval interval;
  bool is_null = true;
  Kind held = Kind::null;  // for the type `any`: integer, real, text or bytes
};

Datum integer_datum(Wide);
Datum real_datum(double);
Datum text_datum(std::string);
Datum bytes_datum(std::string);
Datum interval_datum(Interval);

// The type of a value of the type `any`.
DataType held_type(const Datum&);

// Whether `number` is in the range of an integer, decimal, date, timestamp or duration.
bool fits(Wide number, const DataType&);
Wide power_of_ten(int exponent);

// Converts to and from the form that SQLite holds.
Value encode(Datum, const DataType&);
Datum decode(Value, const DataType&);

// Converts the value of a table's cell to the form that SQLite holds.
Value encode_cell(Value, Type);

// Orders two values that are not null, as SQLite orders their encodings.
std::strong_ordering compare(const Datum&, const Datum&, const DataType&);

}  // namespace perdure::query::sql
