// The wall clock of a service. It follows simulated time at some distance, and never runs
// backwards: a run starts where the one before it ended, or at the real time if that is later.
//
// The processes behind --run preload a library (clock_library/) that reads it from shared memory.
// A forked run may set it too.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "net/loop/fd.h"
#include "sim/tools/service_test/clock_file.h"
#include "sim/tools/service_test/process.h"

namespace perdure::sim::service_test {

class ServiceClock {
 public:
  // A process in which the library works has mapped a file of this name.
  static constexpr std::string_view mapping = "perdure-clock-shift";

  // Errors of both: failed.
  static Result<std::unique_ptr<ServiceClock>> create();
  // For a service that reads this file by itself.
  static Result<std::unique_ptr<ServiceClock>> open(const std::string& path);
  ~ServiceClock();
  ServiceClock(const ServiceClock&) = delete;
  ServiceClock& operator=(const ServiceClock&) = delete;

  Process::Variables variables() const;  // that make a process use a clock from create()

  WallTime now() const;
  // Moves the clock as far as simulated time has moved, and holds it there.
  void follow(WallTime simulated);
  void tick();     // Adds a millisecond, after follow().
  void release();  // From here the clock runs at real speed, until the next follow().
  void reset();    // to the real time; no process may be reading it

 private:
  ServiceClock() = default;
  bool map();
  void hold_at(WallTime time);

  net::Fd library_, file_;
  volatile ClockFile* shared_ = nullptr;
  std::optional<WallTime> followed_;  // the simulated time; absent while the clock runs
};

}  // namespace perdure::sim::service_test
