// Moves the wall clock of the processes behind --run. They preload a library (clock_library/) that
// adds a number in shared memory to each reading. A forked run may set that number too.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string_view>

#include "engine/base/result.h"
#include "net/loop/fd.h"
#include "sim/tools/service_test/process.h"

namespace perdure::sim::service_test {

class ServiceClock {
 public:
  // A process in which the library works has mapped a file of this name.
  static constexpr std::string_view mapping = "perdure-clock-shift";

  static Result<std::unique_ptr<ServiceClock>> create();  // Error: failed.
  ~ServiceClock();
  ServiceClock(const ServiceClock&) = delete;
  ServiceClock& operator=(const ServiceClock&) = delete;

  Process::Variables variables() const;  // that make a process use this clock
  void set_shift(std::chrono::milliseconds shift) { *shift_ms_ = shift.count(); }

 private:
  ServiceClock() = default;

  net::Fd library_, shift_;
  std::int64_t* shift_ms_ = nullptr;
};

}  // namespace perdure::sim::service_test
