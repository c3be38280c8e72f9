// A cron expression: a set of local times, without a time zone.
//
//     [second] minute hour day-of-month month day-of-week        or @daily and the like
//
// docs/user/schedules.md has the syntax.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/base/result.h"

namespace perdure::schedule {

using LocalTime = std::chrono::local_seconds;

class Cron {
 public:
  static constexpr std::size_t text_bytes_max = 1000;

  // Error: invalid, also for an expression that matches no date.
  static Result<Cron> parse(std::string_view text);

  // The first match that is not before `from`, which must be in the years 1 to 10,000.
  std::optional<LocalTime> first_from(LocalTime from) const;
  bool matches_every_hour() const;

 private:
  Result<void> parse_days(std::string_view field);
  Result<void> parse_weekdays(std::string_view field);
  bool matches(std::chrono::local_days day) const;
  std::optional<std::chrono::seconds> first_in_day(std::chrono::seconds from) const;

  // Bit n stands for the value n. Sunday is 0.
  std::uint64_t seconds_ = 0, minutes_ = 0, hours_ = 0, days_ = 0, months_ = 0, weekdays_ = 0;
  std::uint64_t days_before_last_ = 0;              // "L" is 0, "L-2" is 2
  std::uint64_t last_weekdays_ = 0;                 // "5L"
  std::array<std::uint64_t, 5> nth_weekdays_ = {};  // "5#1" is in the first
  bool needs_either_day_ = false;                   // both fields of days are restricted
};

}  // namespace perdure::schedule
