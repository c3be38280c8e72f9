// An orchestrator that takes a cluster at its word: it replaces a disk as soon as a node reports
// "safe", or all nodes report ready. The other checks show whether that has lost data.
#pragma once

#include <memory>
#include <string>

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

struct RotationProgress {
  std::string obstacle = "no node has responded";  // empty once it is done
  bool is_cancelled = false;
  std::uint32_t replaced = 0;  // disks
};

// Between events. It is done once the cluster is safe after the last disk, of which there may be
// none.
std::shared_ptr<RotationProgress> start_disk_rotation(Experiment& experiment, const Fleet& fleet,
                                                      std::size_t first, std::uint32_t disks);

}  // namespace perdure::sim
