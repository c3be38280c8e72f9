// What happens in a fault drill (drill.h).
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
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
  // Instead of a fault, the operator adds a replica of this much state, over slow links.
  std::size_t copied_bytes = 0;
  // The operator first adds a copy, and the faults begin as soon as the cluster calls itself safe.
  bool raises_replication = false;
  // While one of three voters is lost, the operator mistakes this other one for it.
  std::string removed_by_mistake;
  bool runs_steps = false;  // of Drill/step, which must then be registered
};

// `deployment` is the host that serves Echo/echo.
DrillPlan draw_drill(Dice dice, const FleetShape& shape, const std::string& deployment);
std::string describe(const DrillPlan& plan);

}  // namespace perdure::sim
