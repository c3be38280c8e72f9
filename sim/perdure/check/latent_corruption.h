// Checks the scrubber.
//
//   scrub-repairs       Data that nothing reads is corrupted on a node of a cluster at rest. Within
//                       a time limit no file that the node would use has the corrupt bytes.
//   scrub-false-alarm   The scrubber reports no corruption on a disk that has none, whatever errors
//                       and crashes the disk has seen.
//
// The disk is not marked as damaged, so the simulated operator does not replace it. If the repair
// loses anything, the restart and the final reads at the end of the run find that.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/framework/world/host.h"

namespace perdure::sim {

class LatentCorruption {
 public:
  // Must be constructed before the chaos, and destroyed after the experiment.
  explicit LatentCorruption(Experiment& experiment);

  // Corrupts a segment, a snapshot or an SST file of `host`, and waits. False: it reported a
  // finding, or the run has stopped.
  bool is_repaired(Host& host, const std::vector<Host*>& all);
  // Amid other faults, a node may need such data before it has repaired it. Its disk therefore
  // counts as damaged. Precondition: the node is serving.
  void damage(Host& host);
  // The checks at the end of a run corrupt snapshots in their own way.
  void stop_watching() { watching_ = false; }

 private:
  Experiment& experiment_;
  std::set<std::string, std::less<>> corrupted_;  // hosts
  bool watching_ = true;
};

}  // namespace perdure::sim
