// Draws the faults that do not heal while the cluster is checked. They hit nodes that the cluster
// can do without, by the manual. sim/perdure/check/liveness.h has the checks.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "faults/fault.h"
#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

struct LastingFaults {
  std::vector<faults::Fault> faults;
  Duration from = {};  // since the other faults began, which end then
};

// Whether the nodes without those indexes can write to the logs and change the metadata.
bool others_suffice(const FleetShape& shape, const std::set<std::uint32_t>& absent);

// Half of the clusters that can do without a node get some, which is a third of all.
std::optional<LastingFaults> draw_lasting_faults(Experiment& experiment, const FleetShape& shape);

}  // namespace perdure::sim
