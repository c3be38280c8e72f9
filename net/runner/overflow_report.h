// Names the fiber that has overflowed its stack, before the process dies of SIGSEGV.
#pragma once

#include "host/scheduler.h"

namespace perdure::runner {

// It reports the fibers of `scheduler`, which runs on this thread, while it exists. The program's
// own handler of the signal, if any, runs afterwards.
class OverflowReport {
 public:
  explicit OverflowReport(const host::Scheduler& scheduler);
  ~OverflowReport();
  OverflowReport(const OverflowReport&) = delete;
  OverflowReport& operator=(const OverflowReport&) = delete;
};

}  // namespace perdure::runner
