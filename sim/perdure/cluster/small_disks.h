// Disks with so little space that the workload may use up all that is not reserved. Under a quota,
// the file system does not show that limit.
//
// Once the faults have stopped, an operator does what docs/user/recovery.md says, and no more: a
// disk is enlarged only if its node reports it as full. A node that a refused write has left stuck,
// or unable to start, therefore gets no help.
//
//     disk-reserve   A server never fills a disk without a quota so far that a write fails.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "sim/framework/scenario.h"

namespace perdure::sim {

// It must outlive the experiment's events.
class SmallDisks {
 public:
  // Shrinks the disks.
  SmallDisks(Experiment& experiment, std::span<Host* const> hosts, std::uint64_t segment_bytes);

  void start_operator();
  // The faults that follow assume that every node has space for all replicas.
  void enlarge_all();

 private:
  void enlarge(Host& host);

  Experiment& experiment_;
  const bool has_quotas_;
  std::vector<Host*> small_;
};

}  // namespace perdure::sim
