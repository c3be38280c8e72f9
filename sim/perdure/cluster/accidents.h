// Which accidents the harness adds to the swarm's faults. docs/design/simulator.md, "Exploration",
// describes each.
#pragma once

#include <cstddef>

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

struct Accidents {
  // During the faults. A time of zero means never.
  std::size_t small_disks = 0;
  Duration snapshot_at = {}, early_snapshot_at = {};
  // As they end.
  bool drills_recovery = false, exports_live = false;
  // At rest.
  bool fills_disk_at_rest = false, fills_all_disks = false, has_quota_at_rest = false;
  bool rotates_disks = false, damages_bucket = false;
};

// What the run has drawn before, and which rules some accidents out.
struct RunTraits {
  bool has_lasting_fault = false, has_operator = false, may_lose_disks = false;
  bool has_backup = false, restores = false, has_small_segments = false;
};

Accidents draw_accidents(Experiment& experiment, const FleetShape& shape, const RunTraits& run);

}  // namespace perdure::sim
