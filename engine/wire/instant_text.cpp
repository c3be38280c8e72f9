// Parses instants. time_text.cpp writes them.
#include <algorithm>
#include <optional>

#include "engine/base/number.h"
#include "engine/wire/time_text.h"
#include "engine/wire/values.h"

namespace perdure::wire {
namespace {

class InstantReader {
 public:
  explicit InstantReader(std::string_view text) : rest_(text) {}

  std::optional<WallTime> local_time() {
    using namespace std::chrono;
    const year y(number(4, 9999));
    const month m(static_cast<unsigned>(require("-") ? number(2, 12) : 0));
    const year_month_day date(y, m, day(static_cast<unsigned>(require("-") ? number(2, 31) : 0)));
    if (!take("t")) require(" ");
    WallTime time = WallTime() + sys_days(date).time_since_epoch() + hours(number(2, 23));
    if (require(":")) time += minutes(number(2, 59));
    if (take(":")) time += seconds(number(2, 59));
    if (take(".") || take(",")) {
      const std::size_t digits = std::min(rest_.find_first_not_of("0123456789"), rest_.size());
      is_valid_ &= digits > 0;
      time += milliseconds(
          number_in((std::string(rest_.substr(0, digits)) + "000").substr(0, 3)).value());
      rest_.remove_prefix(digits);
    }
    return is_valid_ && date.ok() ? std::optional(time) : std::nullopt;
  }

  bool is_at_end() const { return rest_.empty(); }

  std::optional<std::chrono::minutes> offset() {
    take(" ");
    if (rest_ == "z" || rest_ == "utc" || rest_ == "gmt") return std::chrono::minutes(0);
    const bool is_west = take("-");
    if (!is_west) require("+");
    int minutes = 60 * number(2, 23);
    if (take(":") || !rest_.empty()) minutes += number(2, 59);
    if (!is_valid_ || !rest_.empty()) return std::nullopt;
    return std::chrono::minutes(is_west ? -minutes : minutes);
  }

 private:
  bool take(std::string_view sign) {
    if (!rest_.starts_with(sign)) return false;
    rest_.remove_prefix(sign.size());
    return true;
  }
  bool require(std::string_view sign) { return is_valid_ &= take(sign); }
  int number(std::size_t digits, std::uint64_t largest) {
    const std::optional<std::uint64_t> value = number_in(rest_.substr(0, digits));
    is_valid_ &= rest_.size() >= digits && value && *value <= largest;
    rest_.remove_prefix(std::min(digits, rest_.size()));
    return static_cast<int>(value.value_or(0));
  }

  std::string_view rest_;
  bool is_valid_ = true;
};

}  // namespace

Result<WallTime> instant_from_text(std::string_view text) {
  const std::string lower = keyword_of(text), quoted = "'" + std::string(bare_value(text)) + "'";
  InstantReader reader(lower);
  const std::optional<WallTime> local = reader.local_time();
  if (local && reader.is_at_end())
    return fail(Code::invalid,
                quoted + " has no time zone; add Z for UTC, or an offset like +01:00");
  const std::optional<std::chrono::minutes> offset = reader.offset();
  if (local && offset) return *local - *offset;
  return fail(Code::invalid, quoted + " is not a time like 2027-01-05T09:30:00Z");
}

}  // namespace perdure::wire
