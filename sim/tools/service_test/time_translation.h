// sim/tools/service_test/time_translation.h
//
// An SDK reads the real clock, while the cluster runs on simulated time. This file converts the
// times in an SDK's response:
//
//     a sleep or a delayed send    wake-up time ──► duration ──► simulated now + duration
//     a run that returns the time  real time + the simulated time since the run began
//
// The second rule makes ctx.date.now() advance by 30 days across a sleep of 30 days. It applies to
// a result that is nothing but a number or an RFC 3339 string, and that denotes an instant during
// the request.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"
#include "engine/wire/service_protocol.h"

namespace perdure::sim::service_test {

// The real time during which the SDK produced a message, both ends included.
struct RealSpan {
  WallTime from, to;
};

struct SimulatedTime {
  WallTime now;
  std::chrono::milliseconds clock_shift{0};  // added to readings of the real clock
};

// The SDK added a duration to some instant of `span`. Returns the roundest duration that fits, so
// that a seed gets the same timers although the real clock jitters.
std::chrono::milliseconds duration_until(WallTime wake_up, RealSpan span);

// The shifted reading in the notation of `json`, or nothing if `json` is no reading of the clock.
std::optional<std::string> shift_clock_reading(std::string_view json, RealSpan span,
                                               std::chrono::milliseconds shift);

struct ReceivedFrame {
  wire::FrameView frame;
  RealSpan span;
};

// Whether translate_times() changes the result of a run in this frame.
bool is_shifted_reading(const ReceivedFrame& received, SimulatedTime time);

// The frames of one response, with their times converted. Its timers keep their order.
std::string translate_times(const std::vector<ReceivedFrame>& frames, SimulatedTime time);

}  // namespace perdure::sim::service_test
