// Reports simulated code that reads the real clock, sleeps, draws real randomness or starts a
// thread. Any of these would keep a seed from repeating.
//
// The program defines the C library's functions for these itself (real_world.cpp), so calls from
// shared libraries are seen too. Direct system calls and instructions such as RDTSC are not. The
// determinism re-runs find those, if they affect a run.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "sim/framework/world/loop.h"

namespace perdure::framework {

// While it exists, the first such call on this thread is reported with the place of the caller.
class RealWorldGuard {
 public:
  explicit RealWorldGuard(std::function<void(sim::Finding)> report);
  ~RealWorldGuard();
  RealWorldGuard(const RealWorldGuard&) = delete;
  RealWorldGuard& operator=(const RealWorldGuard&) = delete;

  void allow(std::string function) { allowed_.insert(std::move(function)); }

  // Suspends the guard while it exists, for the simulator's own use of the real world.
  class Exemption {
   public:
    Exemption();
    ~Exemption();
    Exemption(const Exemption&) = delete;
    Exemption& operator=(const Exemption&) = delete;

   private:
    RealWorldGuard* const suspended_;
  };

  struct Use {
    std::string_view check, does, advice;
  };
  // For the replaced functions. `caller` is their return address.
  static void notice(const Use& use, std::string_view function, const void* caller);

 private:
  const std::function<void(sim::Finding)> report_;
  std::set<std::string, std::less<>> allowed_;
};

}  // namespace perdure::framework
