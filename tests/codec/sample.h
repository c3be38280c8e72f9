// A message with every kind of field that engine/wire/codec.h supports.
// sample.proto declares the same message for libprotobuf.
#pragma once

#include "engine/wire/codec.h"
#include "engine/wire/ids.h"

namespace perdure::wire::test {

enum class Color : std::uint8_t { none = 0, red = 1, green = 2 };

struct Empty {
  static constexpr auto fields = list();
  friend bool operator==(const Empty&, const Empty&) = default;
};

struct Part {
  std::string text;
  std::uint32_t count = 7;  // an absent field must still decode as 0
  std::vector<std::uint64_t> numbers;
  static constexpr auto fields =
      list(field(1, "text", &Part::text), field(2, "count", &Part::count),
           field(3, "numbers", &Part::numbers));
  friend bool operator==(const Part&, const Part&) = default;
};

struct Sample {
  bool flag = false;
  std::uint8_t u8 = 0;
  std::uint16_t u16 = 0;
  std::uint32_t u32 = 0;
  std::uint64_t u64 = 0;
  Color color = Color::none;
  Lsn lsn;
  WallTime time;
  std::chrono::milliseconds duration{};
  std::string text;
  Part part;
  InvocationId id;
  IntervalSet intervals;

  std::optional<bool> optional_flag;
  std::optional<std::uint64_t> optional_u64;
  std::optional<std::string> optional_text;
  std::optional<Part> optional_part;
  std::optional<InvocationId> optional_id;

  std::vector<bool> flags;
  std::vector<std::uint32_t> u32s;
  std::vector<Color> colors;
  std::vector<std::chrono::milliseconds> durations;
  std::vector<std::string> texts;
  std::vector<Part> parts;
  std::vector<InvocationId> ids;
  std::vector<Sample> children;

  std::variant<std::monostate, std::uint32_t, std::string, Part, Empty> choice;
  std::uint64_t last = 0;

  static constexpr auto fields = list(
      field(1, "flag", &Sample::flag), field(2, "u8", &Sample::u8), field(3, "u16", &Sample::u16),
      field(4, "u32", &Sample::u32), field(5, "u64", &Sample::u64),
      field(6, "color", &Sample::color), field(7, "lsn", &Sample::lsn),
      field(8, "time", &Sample::time), field(9, "duration", &Sample::duration),
      field(10, "text", &Sample::text), field(11, "part", &Sample::part),
      field(12, "id", &Sample::id), field(13, "intervals", &Sample::intervals),
      field(14, "optional_flag", &Sample::optional_flag),
      field(15, "optional_u64", &Sample::optional_u64),
      field(16, "optional_text", &Sample::optional_text),
      field(17, "optional_part", &Sample::optional_part),
      field(18, "optional_id", &Sample::optional_id), field(20, "flags", &Sample::flags),
      field(21, "u32s", &Sample::u32s), field(22, "colors", &Sample::colors),
      field(23, "durations", &Sample::durations), field(24, "texts", &Sample::texts),
      field(25, "parts", &Sample::parts), field(26, "ids", &Sample::ids),
      field(27, "children", &Sample::children),
      one_of("choice", &Sample::choice, 2047, 2048, 2049, 2050),
      field(536870911, "last", &Sample::last));
  friend bool operator==(const Sample&, const Sample&) = default;
};

}  // namespace perdure::wire::test
