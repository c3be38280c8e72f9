// engine/replica/log_renewal.h
//
// When a leader ends its open loglet to open one on a better nodeset.  A state machine without
// I/O.  The delays keep a short outage of one node from moving the log.
//
//     fitness (log/nodeset.h)    decision
//     well                       keep the loglet, and forget any deadline
//     could_be_better            drain and renew 2 s after it was first seen
//     fragile                    the same after 100 ms
//     cannot_write               renew at once: appends cannot drain
//
// Fixtures: tests/engine/replica/lifecycle.
#pragma once

#include <chrono>
#include <optional>

#include "engine/base/time.h"
#include "engine/log/nodeset.h"

namespace perdure::replica {

class LogRenewal {
 public:
  static constexpr Duration better_for = std::chrono::seconds(2);
  static constexpr Duration fragile_for = std::chrono::milliseconds(100);

  enum class Step { keep, drain_and_renew, renew };

  Step poll(log::NodesetFitness fitness, Instant now);
  // After `keep`: when to poll again even if nothing changes.
  std::optional<Instant> deadline() const { return deadline_; }

 private:
  std::optional<Instant> deadline_;
};

}  // namespace perdure::replica
