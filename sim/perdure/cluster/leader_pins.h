// An operator who pins each partition to its present leader. A new leader derives its work from the
// tables again, so without the pins a rebalancing would hide work that the old one has dropped.
#pragma once

#include <string>
#include <vector>

#include "sim/framework/scenario.h"

namespace perdure::sim {

// It must outlive the experiment's fibers.
class LeaderPins {
 public:
  // Starts to pin, and does not wait.
  LeaderPins(Experiment& experiment, std::vector<std::string> nodes);

  // Runs until no partition is pinned. Returns false after a finding.
  bool release();

 private:
  void run(io::World& world);
  bool make_all(io::World& world, bool pinned);  // Returns whether all were so already.

  Experiment& experiment_;
  const std::vector<std::string> nodes_;
  bool is_released_ = false, is_done_ = false;
};

}  // namespace perdure::sim
