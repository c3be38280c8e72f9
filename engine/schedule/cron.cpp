#include "engine/schedule/cron.h"

#include <algorithm>
#include <bit>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/schedule/text.h"

namespace perdure::schedule {
namespace {

struct CronField {
  std::string_view name;
  unsigned first = 0, last = 0;
  std::string_view words = {};   // the names of the values from `first` on
  bool has_second_zero = false;  // `last` + 1 also stands for 0
};

constexpr CronField second_field{"second", 0, 59};
constexpr CronField minute_field{"minute", 0, 59};
constexpr CronField hour_field{"hour", 0, 23};
constexpr CronField day_field{"day of the month", 1, 31};
constexpr CronField month_field{
    "month", 1, 12,
    "january february march april may june july august september october november december"};
constexpr CronField weekday_field{"day of the week", 0, 6,
                                  "sunday monday tuesday wednesday thursday friday saturday", true};

constexpr auto nicknames = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"@yearly", "0 0 1 1 *"},
    {"@annually", "0 0 1 1 *"},
    {"@monthly", "0 0 1 * *"},
    {"@weekly", "0 0 * * 0"},
    {"@daily", "0 0 * * *"},
    {"@midnight", "0 0 * * *"},
    {"@hourly", "0 * * * *"},
    {"@minutely", "* * * * *"},
    {"@every_minute", "* * * * *"},
    {"@secondly", "* * * * * *"},
    {"@every_second", "* * * * * *"},
});

// The rarest date is the fifth of some weekday in February, with gaps of up to 40 years.
constexpr std::chrono::days longest_gap{41 * 366};

constexpr std::uint64_t bit(unsigned value) { return std::uint64_t{1} << value; }
constexpr bool has_bit(std::uint64_t set, unsigned value) { return (set & bit(value)) != 0; }

// The smallest member that is at least `from`, or 64.
unsigned first_bit(std::uint64_t set, unsigned from) {
  return static_cast<unsigned>(std::countr_zero(set >> from << from));
}

std::unexpected<Error> wrong_field(const CronField& field, std::string_view text,
                                   const std::string& why) {
  return fail(Code::invalid, std::string(field.name) + ": '" + std::string(text) + "' " + why);
}

// A number, or at least the first three letters of a name.
Result<unsigned> field_value(const CronField& field, std::string_view text) {
  const unsigned highest = field.last + (field.has_second_zero ? 1 : 0);
  const auto number = number_in<unsigned>(text);
  if (number && *number >= field.first && *number <= highest) return *number;
  unsigned value = field.first;
  for (const std::string_view word : split(field.words, " ")) {
    if (text.size() >= 3 && word.starts_with(text)) return value;
    ++value;
  }
  return wrong_field(field, text,
                     "is not a number from " + std::to_string(field.first) + " to " +
                         std::to_string(highest) + (field.words.empty() ? "" : " or a name"));
}

// "*", "5", "1-5" or "fri-mon", each with an optional "/step".
Result<std::uint64_t> field_item(const CronField& field, std::string_view item) {
  const unsigned size = field.last - field.first + 1;
  const std::size_t slash = item.find('/');
  const bool has_step = slash != std::string_view::npos;
  const unsigned step = has_step ? number_in<unsigned>(item.substr(slash + 1)).value_or(0) : 1;
  if (step == 0 || step > size) {
    return wrong_field(
        field, item,
        "needs a step from 1 to " + std::to_string(size) + "; use `every` for other intervals");
  }
  const std::string_view range = item.substr(0, slash);
  unsigned from = field.first;
  unsigned to = field.last;
  if (range != "*" && range != "?" && !(range.empty() && has_step)) {
    const std::size_t dash = range.find('-');
    TRY(low, field_value(field, range.substr(0, dash)));
    from = low;
    to = has_step ? std::max(low, field.last) : low;
    if (dash != std::string_view::npos) {
      TRY(high, field_value(field, range.substr(dash + 1)));
      to = high < low ? high + size : high;
    }
  }
  std::uint64_t set = 0;
  for (unsigned value = from; value <= to; value += step) {
    set |= bit(field.first + (value - field.first) % size);
  }
  return set;
}

Result<std::uint64_t> field_set(const CronField& field, std::string_view text) {
  std::uint64_t set = 0;
  for (const std::string_view item : split(text, ",")) {
    TRY(values, field_item(field, item));
    set |= values;
  }
  return set;
}

// By crontab(5), "*/2" does not count as restricted either.
bool is_restricted(std::string_view field) { return !field.starts_with('*') && field != "?"; }

// Always six fields, which point into `text` or to constants.
Result<std::vector<std::string_view>> six_fields(std::string_view text) {
  if (text.starts_with('@')) {
    const auto* const found = std::ranges::find_if(
        nicknames, [text](const auto& nickname) { return nickname.first == text; });
    if (found == nicknames.end()) {
      return fail(Code::invalid, "'" + std::string(text) +
                                     "' is not @yearly, @monthly, @weekly, @daily, @hourly, "
                                     "@minutely or @secondly");
    }
    text = found->second;
  }
  std::vector<std::string_view> fields = split(text, blanks);
  std::erase(fields, std::string_view());
  if (fields.size() == 5) fields.insert(fields.begin(), "0");
  if (fields.size() == 6) return fields;
  return fail(Code::invalid,
              "expected 5 fields (minute, hour, day of the month, month, day of the week), or 6 "
              "with the second first, but found " +
                  std::to_string(fields.size()));
}

}  // namespace

Result<Cron> Cron::parse(std::string_view text) {
  if (text.size() > text_bytes_max) {
    return fail(Code::invalid,
                "the expression is longer than " + std::to_string(text_bytes_max) + " bytes");
  }
  const std::string lower = lower_case(trimmed(text));
  TRY(fields, six_fields(lower));
  Cron cron;
  TRY(seconds, field_set(second_field, fields[0]));
  TRY(minutes, field_set(minute_field, fields[1]));
  TRY(hours, field_set(hour_field, fields[2]));
  TRY_VOID(cron.parse_days(fields[3]));
  TRY(months, field_set(month_field, fields[4]));
  TRY_VOID(cron.parse_weekdays(fields[5]));
  cron.seconds_ = seconds;
  cron.minutes_ = minutes;
  cron.hours_ = hours;
  cron.months_ = months;
  cron.needs_either_day_ = is_restricted(fields[3]) && is_restricted(fields[5]);
  if (!cron.first_from(LocalTime())) {
    return fail(Code::invalid, "the expression never fires: none of its months has such a day");
  }
  return cron;
}

Result<void> Cron::parse_days(std::string_view field) {
  for (const std::string_view item : split(field, ",")) {
    if (item == "l") {
      days_before_last_ |= bit(0);
    } else if (item.starts_with("l-")) {
      TRY(before, field_value({"days before the last", 0, 30}, item.substr(2)));
      days_before_last_ |= bit(before);
    } else {
      TRY(values, field_item(day_field, item));
      days_ |= values;
    }
  }
  return {};
}

Result<void> Cron::parse_weekdays(std::string_view field) {
  for (const std::string_view item : split(field, ",")) {
    if (const std::size_t hash = item.find('#'); hash != std::string_view::npos) {
      TRY(weekday, field_value(weekday_field, item.substr(0, hash)));
      TRY(week, field_value({"week of the month", 1, 5}, item.substr(hash + 1)));
      nth_weekdays_[week - 1] |= bit(weekday % 7);
    } else if (item.size() > 1 && item.ends_with('l')) {
      TRY(weekday, field_value(weekday_field, item.substr(0, item.size() - 1)));
      last_weekdays_ |= bit(weekday % 7);
    } else {
      TRY(values, field_item(weekday_field, item));
      weekdays_ |= values;
    }
  }
  return {};
}

bool Cron::matches_every_hour() const { return hours_ == bit(24) - 1; }

bool Cron::matches(std::chrono::local_days day) const {
  const std::chrono::year_month_day date(day);
  if (!has_bit(months_, static_cast<unsigned>(date.month()))) return false;
  const auto number = static_cast<unsigned>(date.day());
  const auto last = static_cast<unsigned>((date.year() / date.month() / std::chrono::last).day());
  const bool by_number = has_bit(days_, number) || has_bit(days_before_last_, last - number);
  const std::uint64_t weekdays =
      weekdays_ | nth_weekdays_[(number - 1) / 7] | (last - number < 7 ? last_weekdays_ : 0);
  const bool by_weekday = has_bit(weekdays, std::chrono::weekday(day).c_encoding());
  return needs_either_day_ ? by_number || by_weekday : by_number && by_weekday;
}

std::optional<std::chrono::seconds> Cron::first_in_day(std::chrono::seconds from) const {
  const auto start = static_cast<unsigned>(from.count());
  for (unsigned hour = first_bit(hours_, start / 3600); hour < 24;
       hour = first_bit(hours_, hour + 1)) {
    const unsigned in_hour = start - std::min(start, hour * 3600);
    for (unsigned minute = first_bit(minutes_, in_hour / 60); minute < 60;
         minute = first_bit(minutes_, minute + 1)) {
      const unsigned second = first_bit(seconds_, in_hour - std::min(in_hour, minute * 60));
      if (second < 60) return std::chrono::seconds(hour * 3600 + minute * 60 + second);
    }
  }
  return std::nullopt;
}

std::optional<LocalTime> Cron::first_from(LocalTime from) const {
  const auto first_day = std::chrono::floor<std::chrono::days>(from);
  for (auto day = first_day; day < first_day + longest_gap; day += std::chrono::days(1)) {
    if (!matches(day)) continue;
    const auto time = first_in_day(std::max(from - day, std::chrono::seconds(0)));
    if (time) return day + *time;
  }
  return std::nullopt;
}

}  // namespace perdure::schedule
