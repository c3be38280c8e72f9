// Measures the free space of the node's disk, and passes the result to the modules that act on it.
//
//     each shard ── its DiskUse ──► shard 0: cluster::assess_disk() ──► gossip
//                ◄── DiskSpace ────┘
//         └─► ClusterState (admission, replicas), the WAL's segments, the checkpointer
#pragma once

#include <utility>
#include <vector>

#include "engine/cluster/disk_space.h"
#include "engine/node/ballast.h"
#include "engine/node/shard.h"

namespace perdure::node {

class DiskWatch {
 public:
  explicit DiskWatch(Shard::Rooms& shard);

  void start();  // Parks for the first measurement.

  // A single server with enough space measures only once a minute, until this reports a write.
  void note_write() {
    if (!std::exchange(has_written_, true)) written_.notify_all();
  }
  // Whether it is between a measurement and the change of the ballast that follows from it.
  bool is_assessing() const { return assessing_ > 0; }
  std::size_t shards() const { return shards_.size(); }  // that share the disk
  Instant now() const;

 private:
  void run();
  void measure();  // After an error, the previous measurement stays in force.
  cluster::DiskUse own_use();
  Result<cluster::DiskSpace> assess(std::uint32_t shard, const cluster::DiskUse& use);
  Result<cluster::DiskSpace> ask_first_shard();
  void apply(const cluster::DiskSpace& space);

  Shard::Rooms& r_;
  std::vector<cluster::DiskUse> shards_;  // on shard 0
  Ballast ballast_;                       // likewise
  std::uint64_t failed_checkpoints_ = 0;
  std::size_t assessing_ = 0;  // fibers
  bool has_written_ = true;
  io::Event written_;
};

}  // namespace perdure::node
