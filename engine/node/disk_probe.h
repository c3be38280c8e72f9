// Writes to the node's disk once a second, so that its speed and its errors are known even while
// the node is idle or has given its partitions away.
//
// Most probes overwrite and sync one sector. A thorough probe also creates, allocates, reads,
// renames, lists and removes a file. It runs at first, every 20 s, and after any disk error.
#pragma once

#include <chrono>
#include <deque>
#include <memory>
#include <optional>

#include "engine/cluster/cluster_state.h"
#include "engine/io/disk.h"
#include "engine/io/world.h"

namespace perdure::node {

class DiskProbe {
 public:
  DiskProbe(io::World& world, cluster::ClusterState& state) : world_(world), state_(state) {}

  // Returns when the fiber is cancelled. A node that is alone is not probed.
  void run();
  void suspect_errors() { is_thorough_due_ = true; }

  Duration age() const;  // of the probe in flight
  Duration typical() const;
  Duration slowest() const;
  bool is_failing() const;

 private:
  void probe();
  Result<void> try_every_operation();
  Result<void> overwrite(io::File& file);

  io::World& world_;
  cluster::ClusterState& state_;
  std::unique_ptr<io::File> file_;
  std::optional<Instant> begun_;
  std::deque<Duration> latencies_;
  std::uint32_t failures_ = 0;  // in a row
  bool is_thorough_due_ = true;
};

}  // namespace perdure::node
