// A trim follows each checkpoint, but stops at what other replicas and the archive have by then. An
// idle partition has no further checkpoint, and neither has one whose disk is full. So a leader
// repeats its trims, and does so quickly while space is short.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>

#include "engine/io/fibers.h"

namespace perdure::replica {

inline constexpr Duration trim_retry_pause = std::chrono::milliseconds(250);

struct RepeatedTrims {
  io::Fibers& fibers;
  io::Event& changed;  // It is notified when `is_short_of_space` may have changed.
  Duration usual_pause;
  std::function<bool()> is_short_of_space;
  std::function<void()> trim;  // may park

  // Runs until it is cancelled.
  void run() const {
    for (Instant last = fibers.now();;) {
      const Instant due =
          last + std::max(is_short_of_space() ? Duration::zero() : usual_pause, trim_retry_pause);
      if (fibers.now() >= due) {
        trim();
        last = fibers.now();
      } else if (const Result<void> woken = changed.wait(due);
                 !woken && woken.error().code == Code::cancelled) {
        return;
      }
    }
  }
};

}  // namespace perdure::replica
