// Catches each way in which simulated code can end or block its process: a fatal signal, an
// uncaught exception, a sanitizer's report, exit(), an endless loop, and a wait for a real lock.
#pragma once

#include <cstdint>
#include <functional>

#include "engine/base/time.h"
#include "sim/framework/api/death.h"

namespace perdure::framework {

// It watches this thread while it exists. After a report the process dies as it would have done.
// In a forked child, a new watch replaces the inherited one.
class DeathWatch {
 public:
  // Signal handlers call these functions, so they must not allocate.
  struct Options {
    // A number that changes when the code waits. It is 0 while no simulated code runs.
    std::function<std::uint64_t()> progress;
    Duration hang_after = {};  // of processor time
    // The code's calls reach a simulated kernel, so it may exit, and cannot wait for a real lock.
    bool is_guest_process = false;
    // Gets the context of a SIGSEGV. Returns true if the code can go on.
    std::function<bool(void* context)> emulate = {};
    std::function<void()> before_report = {};
    std::function<void(Death&)> report;
  };

  explicit DeathWatch(Options options);
  ~DeathWatch();
  DeathWatch(const DeathWatch&) = delete;
  DeathWatch& operator=(const DeathWatch&) = delete;

  // Does nothing unless this is a forked child, which inherits no timers.
  static void restart_timers();
};

}  // namespace perdure::framework
