// Writes to the node's disk once a second, so that its speed and its errors are known even while
// the node is idle or has given its partitions away.
//
// Most probes overwrite and sync one sector. A thorough probe also creates, allocates, reads,
// renames, lists and removes a file. It runs at first, every 20 s, and after any disk error.
//
// Probing begins while the node still opens its logs. The first gossip of a node with a slow disk
// then reports that, and the cluster gives it no work.
#pragma once

#include <chrono>
#include <deque>
#include <memory>
#include <optional>

#include "engine/io/disk.h"
#include "engine/io/world.h"
#include "engine/node/shard.h"

namespace perdure::node {

class DiskProbe {
 public:
  explicit DiskProbe(Shard::Rooms& shard);

  // A second call does nothing. A node that is alone, or stores no data, is not probed.
  void start();
  void suspect_errors() { is_thorough_due_ = true; }

  Duration age() const;  // of the probe in flight
  Duration typical() const;
  Duration slowest() const;
  bool is_failing() const;

 private:
  void run();
  void probe();
  Result<void> try_every_operation();
  Result<void> overwrite(io::File& file);

  Shard::Rooms& r_;
  io::World& world_;
  bool is_started_ = false;
  std::unique_ptr<io::File> file_;
  std::optional<Instant> begun_;
  std::deque<Duration> latencies_;
  std::uint32_t failures_ = 0;  // in a row
  bool is_thorough_due_ = true;
};

}  // namespace perdure::node
