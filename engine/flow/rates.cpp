#include "engine/flow/rates.h"

#include <algorithm>

#include "engine/base/check.h"

namespace perdure::flow {
namespace {

constexpr std::uint64_t us_per_ms = 1000;
constexpr std::uint64_t longest_us = std::uint64_t{1} << 55;  // about a thousand years
// A counter that is in steady use would otherwise be erased and written again for each start.
constexpr std::uint64_t kept_when_full_us = 10'000'000;
constexpr std::size_t erased_per_record = 256;

std::uint64_t to_us(std::chrono::milliseconds time) {
  const auto ms = static_cast<std::uint64_t>(std::max<std::int64_t>(time.count(), 0));
  return std::min(ms, longest_us / us_per_ms) * us_per_ms;
}

WallTime not_before(std::uint64_t us) {
  return WallTime(
      std::chrono::milliseconds(static_cast<std::int64_t>((us + us_per_ms - 1) / us_per_ms)));
}

std::uint64_t step_us(const wire::Rate& rate) {
  const std::uint64_t count = std::max(rate.count, 1U);
  return std::max<std::uint64_t>((to_us(rate.interval) + count - 1) / count, 1);
}

std::uint64_t refill_us(const wire::Rate& rate) {
  const std::uint64_t step = step_us(rate);
  return step * std::clamp<std::uint64_t>(rate.burst, 1, longest_us / step);
}

}  // namespace

void Rates::load(const std::string& counter, std::uint64_t full_at_us) {
  set(counter, full_at_us);
  changed_.erase(counter);
}

void Rates::set(const std::string& counter, std::uint64_t full_at_us) {
  std::uint64_t& stored = full_at_us_[counter];
  by_time_.erase({stored, counter});
  stored = full_at_us;
  by_time_.emplace(stored, counter);
  changed_.insert(counter);
}

std::optional<WallTime> Rates::blocked_until(const std::string& counter, const wire::Rate& rate,
                                             WallTime now) {
  const auto found = full_at_us_.find(counter);
  if (found == full_at_us_.end()) return std::nullopt;
  const std::uint64_t empty_us = to_us(now.time_since_epoch()) + refill_us(rate);
  if (found->second > empty_us) set(counter, empty_us);  // The clock or the rate has changed.
  const std::uint64_t after_start_us = found->second + step_us(rate);
  if (after_start_us <= empty_us) return std::nullopt;
  return not_before(after_start_us - refill_us(rate));
}

void Rates::take(const std::string& counter, const wire::Rate& rate, WallTime now) {
  const std::uint64_t now_us = to_us(now.time_since_epoch());
  const auto found = full_at_us_.find(counter);
  const std::uint64_t from_us =
      found == full_at_us_.end() ? now_us : std::max(found->second, now_us);
  CHECK(from_us + step_us(rate) <= now_us + refill_us(rate));
  set(counter, from_us + step_us(rate));
}

void Rates::give_back(const std::string& counter, const wire::Rate& rate) {
  set(counter, full_at_us_.at(counter) - step_us(rate));
}

void Rates::flush(WallTime now, std::vector<wire::Command>& commands) {
  for (const std::string& counter : std::exchange(changed_, {})) {
    commands.push_back(
        {.body = wire::MarkRate{.counter = counter, .full_at_us = full_at_us_.at(counter)}});
  }
  for (std::size_t erased = 0; erased < erased_per_record; ++erased) {
    const std::optional<WallTime> expiry = next_expiry();
    if (!expiry || *expiry > now) return;
    const std::string& counter = by_time_.begin()->second;
    commands.push_back({.body = wire::MarkRate{.counter = counter, .full_at_us = 0}});
    full_at_us_.erase(counter);
    by_time_.erase(by_time_.begin());
  }
}

std::optional<WallTime> Rates::next_expiry() const {
  if (by_time_.empty()) return std::nullopt;
  return not_before(by_time_.begin()->first + kept_when_full_us);
}

}  // namespace perdure::flow
