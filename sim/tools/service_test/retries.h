// sim/tools/service_test/retries.h
//
// Applies a handler's retry policy to the errors that the handler itself reports. A real server
// also counts broken connections. Here they are free, because otherwise the injected faults would
// exhaust a correct handler's attempts.
#pragma once

#include <chrono>
#include <cstdint>

#include "engine/invoker/retry.h"
#include "engine/wire/service_protocol.h"

namespace perdure::sim::service_test {

class Retries {
 public:
  // After so many errors at one step, a policy with more attempts counts as used up.
  static constexpr std::uint32_t errors_max = 100;

  invoker::RetryDecision failed(const wire::ErrorMessage& error,
                                const wire::EffectiveOptions& policy);
  void progressed() { *this = Retries(); }

  std::uint32_t errors() const { return errors_; }
  // Fills in the retry count and duration, from which an SDK applies the policy of a ctx.run.
  void describe_in(wire::StartMessage& start) const;
  // Real time to let pass before the next attempt. Simulated backoff takes none, and a handler may
  // fail only because something real is still starting.
  std::chrono::milliseconds real_pause() const;

 private:
  invoker::RetryState state_{Instant()};
  std::uint32_t errors_ = 0;
  std::chrono::milliseconds waited_{0};
};

}  // namespace perdure::sim::service_test
