// The memory that the simulator shares with a service whose wall clock it moves. The preloaded
// library reads it, and so do the packages for npm and pip, through --clock-file.
//
// The clock stands still while a handler works, so a sleep's wake-up time gives its exact length.
// A reader keeps its last reading and never returns less. Once it has read the same time 10,000
// times, it adds a microsecond for each reading, so that a busy wait ends.
#pragma once

#include <cstdint>

namespace perdure::sim::service_test {

struct ClockFile {
  std::int64_t standing_ms;  // the time since 1970; 0 between runs
  std::int64_t shift_ms;     // Between runs, the time is the real one plus this.
  std::int64_t ahead_ms;     // A reader stores here a reading that is later than `standing_ms`.
};

}  // namespace perdure::sim::service_test
