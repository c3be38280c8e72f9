#include "engine/schedule/timetable.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/wire/time_text.h"

namespace perdure::schedule {

Result<Timetable> Timetable::of(const wire::ScheduleTiming& timing, WallTime anchor) {
  auto zone = Zone::named(timing.timezone);
  if (!zone) return fail(Code::invalid, "timezone: " + zone.error().detail);
  Timetable timetable(std::move(*zone));
  if (!timing.cron.empty()) {
    const auto cron = Cron::parse(timing.cron);
    if (!cron) return fail(Code::invalid, "cron: " + cron.error().detail);
    timetable.cron_ = *cron;
    return timetable;
  }
  if (timing.every < every_min || timing.every > every_max) {
    return fail(Code::invalid, "every: " + wire::duration_text(timing.every) + " is not between " +
                                   wire::duration_text(every_min) + " and " +
                                   wire::duration_text(every_max));
  }
  timetable.every_ = timing.every;
  timetable.anchor_ = anchor;
  return timetable;
}

std::int64_t Timetable::intervals_through(WallTime time) const {
  return time <= anchor_ ? 0 : (time - anchor_) / every_;
}

std::optional<WallTime> Timetable::first_after(WallTime time) const {
  if (time >= wire::instant_text_max) return std::nullopt;
  time = std::max(time, WallTime());
  std::optional<WallTime> tick;
  if (!cron_) {
    tick = anchor_ + (intervals_through(time) + 1) * every_;
  } else if (const auto found = cron_after(std::chrono::floor<std::chrono::seconds>(time))) {
    tick = *found;
  }
  return tick && *tick <= wire::instant_text_max ? tick : std::nullopt;
}

// Local times are searched in their order, which is that of real time except in a repeated hour.
std::optional<std::chrono::sys_seconds> Timetable::cron_after(std::chrono::sys_seconds time) const {
  constexpr std::chrono::seconds one{1};
  const bool follows_real_time = cron_->matches_every_hour();
  const auto again = follows_real_time ? in_second_pass(time) : std::nullopt;
  LocalTime from = zone_.local(time) + one;
  while (const auto match = cron_->first_from(from)) {
    const Zone::Occurrences found = zone_.occurrences(*match);
    from = *match + one;
    if (follows_real_time && found.kind == Zone::Kind::skipped) continue;
    const auto tick = found.first <= time && follows_real_time ? found.second : found.first;
    if (tick > time) return again ? std::min(*again, tick) : tick;
  }
  return again;
}

// If `time` is in the first pass of a repeated hour, returns the first match in the second pass.
std::optional<std::chrono::sys_seconds> Timetable::in_second_pass(
    std::chrono::sys_seconds time) const {
  const Zone::Occurrences now = zone_.occurrences(zone_.local(time));
  if (now.kind != Zone::Kind::repeated || time >= now.change) return std::nullopt;
  const auto match = cron_->first_from(zone_.local(now.change));
  if (!match) return std::nullopt;
  const Zone::Occurrences found = zone_.occurrences(*match);
  if (found.kind != Zone::Kind::repeated || found.change != now.change) return std::nullopt;
  return found.second;
}

// A bisection, because a step of the clock may have passed billions of ticks.
WallTime Timetable::last_in(WallTime after, WallTime through) const {
  const auto first_in = [&](WallTime from) {
    const auto tick = first_after(from);
    return tick && *tick <= through ? tick : std::nullopt;
  };
  const auto first = first_in(after);
  CHECK(first.has_value());
  WallTime last = *first;
  WallTime bound = through;  // There is no tick in (bound, through].
  while (first_in(last)) {
    const WallTime middle = last + (bound - last) / 2;
    if (const auto tick = first_in(middle)) {
      last = *tick;
    } else {
      bound = middle;
    }
  }
  return last;
}

std::uint64_t Timetable::count_in(WallTime after, WallTime through) const {
  CHECK(after <= through);
  if (!cron_) {
    return static_cast<std::uint64_t>(intervals_through(through) - intervals_through(after));
  }
  std::uint64_t count = 0;
  for (auto tick = first_after(after); tick && *tick <= through && count < counted_max;
       tick = first_after(*tick)) {
    ++count;
  }
  return count;
}

}  // namespace perdure::schedule
