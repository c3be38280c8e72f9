// sim/framework/world/clocks.h
//
// The two clocks of one host, as functions of virtual time.
//
//     steady = base + t * (1 + rate)              no jumps within one power-up
//     wall   = begin + offset + t * (1 + drift)   jumps when a clock step says so
//
// A power loss begins a new `base`, small: a steady time that somebody stored means
// nothing afterwards.  A process crash does not.
#pragma once

#include <algorithm>
#include <utility>

#include "engine/base/time.h"
#include "sim/framework/world/draw.h"
#include "sim/framework/world/loop.h"

namespace perdure::sim {

class HostClocks {
 public:
  struct Shape {
    std::int64_t steady_ppm = 0, wall_ppm = 0;
    Duration wall_offset = {};
    WallTime begin = {};  // the true time when the world begins
  };
  HostClocks(Shape shape, Dice dice)
      : shape_(shape), dice_(dice), most_ahead_(std::max(shape.wall_offset, Duration(0))) {
    power_up(0);
  }

  Instant steady(Nanos t) const;
  WallTime wall(Nanos t) const;
  WallTime true_time(Nanos t) const;
  // The first virtual time at which steady() is at least `instant`.
  Nanos when(Instant instant) const;

  void power_up(Nanos t);
  void step_wall(Duration by) {
    shape_.wall_offset += by;
    stepped_ = true;
    total_steps_ += std::chrono::abs(by);
    most_ahead_ = std::max(most_ahead_, shape_.wall_offset);
  }
  // Unlike a step, this error counts in none of the totals below, by which checks extend their
  // deadlines. A system must withstand it without such an allowance.
  void set_error(Duration error) { error_ = error; }
  Duration error() const { return error_; }
  bool stepped() const { return stepped_; }            // ever
  Duration most_ahead() const { return most_ahead_; }  // that the wall clock ever was
  // The sum of all steps, forward or back. It includes the corrections by set_right().
  Duration total_steps() const { return total_steps_; }
  // Removes the offset. The rates stay.
  void set_right() { total_steps_ += std::chrono::abs(std::exchange(shape_.wall_offset, {})); }

 private:
  static constexpr std::int64_t million = 1'000'000;
  Shape shape_;
  Dice dice_;
  Nanos since_ = 0;
  std::int64_t base_ = 0;
  bool stepped_ = false;
  Duration most_ahead_;
  Duration total_steps_ = {}, error_ = {};
};

}  // namespace perdure::sim
