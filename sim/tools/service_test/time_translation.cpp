#include "sim/tools/service_test/time_translation.h"

#include <algorithm>
#include <cstdint>
#include <map>

namespace perdure::sim::service_test {
namespace {

using std::chrono::milliseconds;

std::int64_t epoch_ms(WallTime time) { return time.time_since_epoch().count(); }

// When a sleep or a delayed send is due by the SDK's clock. 0 for other frames.
std::uint64_t wake_up_ms(const wire::FrameView& frame) {
  if (frame.header.type == wire::MessageType::sleep_command) {
    const auto sleep = wire::decode<wire::SleepCommand>(frame.payload);
    return sleep ? sleep->wake_up_time : 0;
  }
  if (frame.header.type != wire::MessageType::one_way_call_command) return 0;
  const auto send = wire::decode<wire::OneWayCallCommand>(frame.payload);
  return send ? send->invoke_time : 0;
}

std::optional<WallTime> real_wake_up(const wire::FrameView& frame) {
  constexpr std::uint64_t latest = std::uint64_t{1} << 52;  // keeps the arithmetic in range
  const std::uint64_t ms = wake_up_ms(frame);
  if (ms == 0) return std::nullopt;
  return WallTime(milliseconds(std::min(ms, latest)));
}

// The duration of each timer, by its real wake-up time. In a slow attempt, rounding can merge or
// swap timers that are close together. All then count from the latest instant that fits.
std::map<WallTime, milliseconds> timer_durations(const std::vector<ReceivedFrame>& frames) {
  constexpr milliseconds jitter{5};
  std::map<WallTime, milliseconds> durations;
  for (const auto& [frame, span] : frames) {
    if (const auto wake_up = real_wake_up(frame)) {
      durations.emplace(*wake_up, duration_until(*wake_up, span));
    }
  }
  const auto out_of_order = [&](const auto& earlier, const auto& later) {
    return later.first - earlier.first >= jitter && later.second <= earlier.second;
  };
  if (std::ranges::adjacent_find(durations, out_of_order) == durations.end()) return durations;
  const WallTime start =
      std::max(std::min(durations.begin()->first, frames.back().span.to), frames.front().span.from);
  for (auto& [wake_up, duration] : durations) {
    duration = std::max(wake_up - start, milliseconds(0));
  }
  return durations;
}

// `frame` has a real_wake_up().
std::string with_wake_up(const wire::FrameView& frame, WallTime wake_up) {
  const auto ms = static_cast<std::uint64_t>(epoch_ms(wake_up));
  if (frame.header.type == wire::MessageType::sleep_command) {
    auto sleep = wire::decode<wire::SleepCommand>(frame.payload).value();
    sleep.wake_up_time = ms;
    return wire::encode(sleep);
  }
  auto send = wire::decode<wire::OneWayCallCommand>(frame.payload).value();
  send.invoke_time = ms;
  return wire::encode(send);
}

}  // namespace

milliseconds duration_until(WallTime wake_up, RealSpan span) {
  const std::int64_t least = std::max<std::int64_t>((wake_up - span.to).count(), 0);
  const std::int64_t most =
      std::min((wake_up - span.from).count(), least + std::max<std::int64_t>(least / 100, 9));
  for (const std::int64_t grain : {60'000, 1000, 500, 100, 50, 10, 5}) {
    const std::int64_t round = (least + grain - 1) / grain * grain;
    if (round <= most) return milliseconds(round);
  }
  return milliseconds(least);
}

std::string with_exact_wake_up(const wire::FrameView& frame, WallTime real, WallTime service) {
  constexpr std::uint64_t mark = std::uint64_t{1} << 63;
  constexpr int shift = 22;
  const std::uint64_t wake_up = wake_up_ms(frame);
  if (wake_up < mark) return std::string(frame.payload);
  const std::uint64_t scaled = wake_up - mark - static_cast<std::uint64_t>(epoch_ms(real));
  return with_wake_up(frame, service + milliseconds((scaled + (1u << (shift - 1))) >> shift));
}

std::string translate_times(const std::vector<ReceivedFrame>& frames, SimulatedTime time) {
  const std::map<WallTime, milliseconds> durations = timer_durations(frames);
  std::string bytes;
  for (const auto& [frame, span] : frames) {
    const std::optional<WallTime> wake_up = real_wake_up(frame);
    wire::put_frame(bytes, frame.header.type,
                    wake_up ? with_wake_up(frame, time.now + durations.at(*wake_up))
                            : std::string(frame.payload),
                    frame.header.flags);
  }
  return bytes;
}

}  // namespace perdure::sim::service_test
