// What sim/tools/service_test/time_translation.h keeps for programs of earlier releases.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <variant>

#include "engine/base/number.h"
#include "engine/wire/time_text.h"
#include "sim/tools/service_test/time_translation.h"

namespace perdure::sim::service_test {
namespace {

using std::chrono::milliseconds;

std::int64_t epoch_ms(WallTime time) { return time.time_since_epoch().count(); }

// Seconds, milliseconds, microseconds or nanoseconds since 1970.
std::optional<std::string> shift_integer(std::int64_t value, RealSpan span, milliseconds shift) {
  const std::int64_t from = epoch_ms(span.from), to = epoch_ms(span.to);
  if (value >= from / 1000 && value <= to / 1000) {
    return std::to_string(value + shift.count() / 1000);
  }
  for (const std::int64_t per_ms : {1, 1'000, 1'000'000}) {
    if (value / per_ms >= from && value / per_ms <= to) {
      return std::to_string(value + shift.count() * per_ms);
    }
  }
  return std::nullopt;
}

// Seconds or milliseconds since 1970, with a fraction.
std::optional<std::string> shift_fraction(std::string_view text, RealSpan span,
                                          milliseconds shift) {
  double value = 0;
  if (std::from_chars(text.begin(), text.end(), value).ptr != text.end()) return std::nullopt;
  for (const double ms_per_unit : {1000.0, 1.0}) {
    const double ms = value * ms_per_unit;
    if (ms >= static_cast<double>(epoch_ms(span.from)) &&
        ms <= static_cast<double>(epoch_ms(span.to) + 1)) {
      return fmt::format("{:.6f}", value + static_cast<double>(shift.count()) / ms_per_unit);
    }
  }
  return std::nullopt;
}

// "2031-04-05T06:07:08.123456+02:00". Without a zone, the time is taken as UTC.
std::optional<std::string> shift_date(std::string_view text, RealSpan span, milliseconds shift) {
  constexpr std::size_t seconds_end = 19;
  if (text.size() < seconds_end) return std::nullopt;
  const std::size_t zone_at = std::min(text.find_first_of("Z+-", seconds_end), text.size());
  const std::string_view zone = text.substr(zone_at);
  std::chrono::minutes offset{0};
  if (zone.size() == 6) {
    offset = std::chrono::hours(number_in<int>(zone.substr(1, 2)).value_or(0)) +
             std::chrono::minutes(number_in<int>(zone.substr(4, 2)).value_or(0));
    if (zone[0] == '-') offset = -offset;
  } else if (!zone.empty() && zone != "Z") {
    return std::nullopt;
  }
  std::string fraction(text.substr(seconds_end, zone_at - seconds_end));
  const bool has_fraction = !fraction.empty();
  fraction.resize(std::max<std::size_t>(fraction.size(), 4), '0');
  const auto ms = number_in<int>(std::string_view(fraction).substr(1, 3));
  if (!ms || (has_fraction && fraction[0] != '.')) return std::nullopt;
  // The span has few seconds, so printing each is simpler than parsing the date.
  for (WallTime second = std::chrono::floor<std::chrono::seconds>(span.from); second <= span.to;
       second += std::chrono::seconds(1)) {
    if (wire::instant_text(second + offset, 0, "") != text.substr(0, seconds_end)) continue;
    const WallTime shifted = second + offset + milliseconds(*ms) + shift;
    return wire::instant_text(shifted, has_fraction ? 3 : 0, fraction.substr(4).append(zone));
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> shift_clock_reading(std::string_view json, RealSpan span,
                                               milliseconds shift) {
  constexpr std::size_t shortest = 10, longest = 40;
  if (json.size() < shortest || json.size() > longest) return std::nullopt;
  if (json.starts_with('"') && json.ends_with('"')) {
    const auto date = shift_date(json.substr(1, json.size() - 2), span, shift);
    return date ? std::optional('"' + *date + '"') : std::nullopt;
  }
  if (const auto integer = number_in<std::int64_t>(json)) {
    return shift_integer(*integer, span, shift);
  }
  return shift_fraction(json, span, shift);
}

bool is_shifted_reading(const ReceivedFrame& received, SimulatedTime time) {
  if (received.frame.header.type != wire::MessageType::propose_run_completion) return false;
  const auto run = wire::decode<wire::ProposeRunCompletionMessage>(received.frame.payload);
  const auto* const value = run ? std::get_if<std::string>(&run->result) : nullptr;
  return value != nullptr && time.clock_shift.count() != 0 &&
         shift_clock_reading(*value, received.span, time.clock_shift);
}

}  // namespace perdure::sim::service_test
