// Nodes that start with the wrong volume, under load and beside the other faults.
//
//     empty      Any number of nodes, at about the same time. Each gets its volume back after some
//                seconds, unless the cluster has admitted the empty one in its place.
//     old        The same with a snapshot of the node's own volume.
//     spoiled    One file is old, missing or cut short for good, or one stream of the log is old.
//                That counts as a lost disk.
//
// No cluster can tell a majority of old copies from its own past, or a copy from the current volume
// before it has heard of a later write (docs/user/recovery.md). A snapshot is therefore used only
// after each other member of the metadata group has stored a later write mark, and only while the
// old copies are a minority.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/checked_cluster.h"

namespace perdure::sim {

class WrongVolumes {
 public:
  struct Counts {
    std::size_t empty = 0, old = 0, spoiled = 0;  // of nodes
  };

  // The accidents begin within some seconds. Precondition: each can have a node of its own.
  WrongVolumes(Experiment& experiment, CheckedCluster& cluster, Counts counts);
  void end();  // for all of them, now

 private:
  class Accident;
  std::vector<std::shared_ptr<Accident>> accidents_;
};

}  // namespace perdure::sim
