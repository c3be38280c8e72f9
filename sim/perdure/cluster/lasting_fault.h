// The faults that last for ever. They begin amid the others, and the cluster is checked under them
// once those have ended (sim/perdure/check/liveness.h). Only then does an operator repair them.
#pragma once

#include <optional>
#include <vector>

#include "faults/fault.h"
#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

struct LastingFaults {
  std::vector<faults::Fault> faults;
  Duration alone_after = {};  // The other faults end this long after they began.
  bool follows_operator = false;
};

// Adds some to half of the clusters that can do without a node, and tells the budget which are
// tolerated. The result includes those of a scenario file. `shape` must outlive the experiment.
std::optional<LastingFaults> add_lasting_faults(Experiment& experiment, const FleetShape& shape,
                                                Duration chaos);

}  // namespace perdure::sim
