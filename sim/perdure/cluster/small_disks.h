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

// No less than a server without data keeps free.
std::uint64_t initial_reserve(std::uint32_t shards, std::uint64_t segment_bytes);

// It must outlive the experiment's events.
class SmallDisks {
 public:
  // Precondition: the workload has not stored anything yet.
  SmallDisks(Experiment& experiment, std::span<Host* const> hosts, std::uint64_t segment_bytes);

  void shrink(Host& host, const faults::SmallDisk& fault);
  void start_operator();
  // A volume that is put back keeps its size, unless the fault has ended meanwhile.
  void on_volume_returned(Host& host);
  // The faults that follow assume that every node has space for all replicas.
  void enlarge_all();

 private:
  struct Small {
    Host* host = nullptr;
    bool has_reserve = false;  // It shows its size, and had space for the reserve when it shrank.
  };
  void enlarge(Host& host);

  Experiment& experiment_;
  const std::uint64_t segment_bytes_;
  Nanos empty_until_ = 0;
  std::uint64_t round_ = 0;  // enlarge_all() ends one
  std::vector<Small> small_;
};

}  // namespace perdure::sim
