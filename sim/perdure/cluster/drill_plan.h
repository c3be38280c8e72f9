// What happens in a fault drill (drill.h).
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "faults/fault.h"
#include "sim/framework/world/draw.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

struct DrillPlan {
  std::optional<faults::DistantHost> distance;  // throughout the drill
  std::vector<faults::Fault> faults;
  Duration lasts = std::chrono::seconds(12);
  // The operator first raises the replication until no node is spare. This long into the outage
  // that follows, the operator lowers it again.
  std::optional<Duration> lowers_replication_after;
};

DrillPlan draw_drill(Dice dice, const FleetShape& shape);

}  // namespace perdure::sim
