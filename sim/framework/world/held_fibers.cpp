#include "sim/framework/world/held_fibers.h"

#include <optional>
#include <string>

#include "engine/base/bytes.h"

namespace perdure::sim {

io::Woken HoldingScheduler::park(Instant deadline, io::Heed heed) {
  io::Woken woken = Scheduler::park(deadline, heed);
  if (woken == io::Woken::by_cancel) return woken;  // It may not have parked at all.
  const Instant until = now() + draw_delay();
  while (now() < until) {
    // As for any fiber that is ready, a wake overrides a deadline.
    if (Scheduler::park(until, io::Heed::deadline_only) == io::Woken::by_waker) {
      woken = io::Woken::by_waker;
    }
  }
  return woken;
}

Duration HoldingScheduler::draw_delay() {
  if (universe_.held_fibers_percent == 0 || universe_.weather.held_calls == 0) return {};
  const std::string_view name = name_of(self());
  if (hash64(name, universe_.seed()) % 100 >= universe_.held_fibers_percent) return {};
  std::optional<Dice> dice = universe_.mishaps.holds(std::string(name) + "/park");
  if (!dice) return {};
  universe_.recorder.count("mishap.held_fibers", 1);
  return std::chrono::microseconds(dice->log_between(50, 100'000));
}

}  // namespace perdure::sim
