// Injects the faults of faults/operations, which need to know Perdure, amid the other faults.
#pragma once

#include <memory>

#include "sim/perdure/check/latent_corruption.h"
#include "sim/perdure/cluster/checked_cluster.h"
#include "sim/perdure/cluster/disk_rotation.h"
#include "sim/perdure/cluster/small_disks.h"
#include "sim/perdure/cluster/wrong_volumes.h"

namespace perdure::sim {

// It must outlive the experiment's events.
class Injectors {
 public:
  // Construct it just before Experiment::chaos().
  Injectors(Experiment& experiment, CheckedCluster& cluster, LatentCorruption& corruption,
            std::uint64_t segment_bytes);
  Injectors(const Injectors&) = delete;
  Injectors& operator=(const Injectors&) = delete;

  void end();  // all but the small disks, which wait for an operator
  SmallDisks& small_disks() { return small_disks_; }

 private:
  SmallDisks small_disks_;
  WrongVolumes wrong_volumes_;
  std::shared_ptr<RotationProgress> rotation_;
};

}  // namespace perdure::sim
