// Draws the faults that a cluster gets beyond those of the swarm. The budget alone decides which
// of them can meet. The limits that older scenario files have for them are aliases.
#pragma once

#include "engine/node/options.h"
#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

// A disk's reserve grows with the segments, and some checks write more than that.
inline constexpr std::uint64_t fillable_segment_bytes_max = 128 << 10;

struct AccidentSetting {
  const FleetShape& shape;
  const node::Options& options;
  Duration chaos;
  bool may_lose_disks = false;
};

// When the snapshot for an `old_volume` at rest is taken. Zero means never.
struct SnapshotTimes {
  Duration after_first_start = {}, during_faults = {};
};

SnapshotTimes add_accidents(Experiment& experiment, const AccidentSetting& setting);

}  // namespace perdure::sim
