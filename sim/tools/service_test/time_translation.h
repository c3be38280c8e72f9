// sim/tools/service_test/time_translation.h
//
// An SDK computes wake-up times from the service's clock, while the cluster runs on simulated time.
// This file converts those of sleeps and delayed sends, and changes nothing else:
//
//     wake-up time ──► duration ──► simulated now + duration
//
// The duration is exact if the simulator holds the service's clock (service_clock.h). Otherwise it
// is inferred from the real time at which the message arrived.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"
#include "engine/wire/service_protocol.h"

namespace perdure::sim::service_test {

// The time on the service's clock during which the SDK produced a message, both ends included.
struct RealSpan {
  WallTime from, to;
};

struct SimulatedTime {
  WallTime now;
  std::chrono::milliseconds clock_shift{0};  // only for is_shifted_reading()
};

// The SDK added a duration to some instant of `span`, usually near its end. Returns the shortest
// duration that fits, rounded up by at most 9 ms or 1 %, so that a seed gets the same timers
// although the real clock jitters.
std::chrono::milliseconds duration_until(WallTime wake_up, RealSpan span);

struct ReceivedFrame {
  wire::FrameView frame;
  RealSpan span;
};

// Python's SDK reads the real clock in native code, which the package for pip cannot move. So the
// package asks it for a duration of 2^63 + 2^22 * milliseconds, from which the real time drops out.
// Returns the frame's payload, with such a wake-up time put on the service's clock.
std::string with_exact_wake_up(const wire::FrameView& frame, WallTime real, WallTime service);

// The frames of one response, with their times converted. Its timers keep their order.
std::string translate_times(const std::vector<ReceivedFrame>& frames, SimulatedTime time);

// Only programs of earlier releases use these. They recognise a reading of the clock in `json` or
// in the result of a run, and the first returns it shifted.
std::optional<std::string> shift_clock_reading(std::string_view json, RealSpan span,
                                               std::chrono::milliseconds shift);
bool is_shifted_reading(const ReceivedFrame& received, SimulatedTime time);

}  // namespace perdure::sim::service_test
