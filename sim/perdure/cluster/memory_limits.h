// The memory of the simulated servers: the size of each budget, and the real host's memory guard.
// The guard reads a resident size that the seed draws, which is at times near or at the limit.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "engine/io/memory.h"
#include "engine/node/options.h"
#include "sim/framework/scenario.h"

namespace perdure::sim {

// It must outlive the servers' processes.
class MemoryLimits {
 public:
  // Draws the budgets of `options`.
  MemoryLimits(Experiment& experiment, node::Options& options);

  // Gives the process that starts on `host` a guard of its own, in the seeds that have one.
  void configure(Host& host, node::Options& options);
  // Memory is short only while this is set.
  void set_pressure(bool is_possible) { may_be_short_ = is_possible; }

 private:
  std::uint64_t resident_bytes(const Host& host) const;

  Universe& universe_;
  std::uint64_t limit_bytes_ = 0;  // 0: there is no guard
  Nanos episode_ = 0;              // The resident size changes so often.
  bool may_be_short_ = false;
  std::map<const Host*, std::unique_ptr<io::Memory>> guards_;
};

}  // namespace perdure::sim
