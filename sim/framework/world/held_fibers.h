// io::Fibers promises only that a fiber which is woken runs "in this turn or a later one". This
// scheduler makes it a later one now and then, wherever the fiber has parked, so that what it has
// waited for may have changed again. A seed holds the fibers of some names, at the rate of the
// background fault `held_calls`.
#pragma once

#include "host/scheduler.h"
#include "sim/framework/world/universe.h"

namespace perdure::sim {

class HoldingScheduler final : public host::Scheduler {
 public:
  HoldingScheduler(const io::Clock& clock, Universe& universe)
      : Scheduler(clock, &universe.stacks), universe_(universe) {}

  io::Woken park(Instant deadline, io::Heed heed) override;

 private:
  Duration draw_delay();

  Universe& universe_;
};

}  // namespace perdure::sim
