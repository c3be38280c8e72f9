// Removes deleted data from a shard's files within a given time. Without it, a server with little
// traffic would keep that data until it needed the space.
//
// The time is divided into 16 ticks. Data that was deleted before tick 1 is gone from
//
//     the log         by tick 9     A changed partition takes a snapshot at three ticks in a row,
//                                   which trims its log. Every fourth tick replaces the log's
//                                   files.
//     the tables      by tick 10    A tick starts the compaction of files that are 8 ticks old.
//     the snapshots   by tick 12    That compaction changes the partition too.
//
// The remaining ticks are for the work itself. An idle shard writes nothing.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/cluster/cluster_state.h"
#include "engine/io/world.h"
#include "engine/replica/checkpointer.h"
#include "engine/replica/replicas.h"
#include "engine/wal/wal.h"

namespace perdure::scrub {

class Eraser {
 public:
  // All outlive the eraser's fibers.
  struct Needs {
    io::World& world;
    const cluster::ClusterState& state;
    const std::map<std::uint32_t, std::unique_ptr<wal::Wal>>& wals;  // by stream
    replica::Replicas& replicas;
    replica::Checkpointer& checkpointer;
  };

  Eraser(const Needs& needs, Duration within);

  void start();
  void stop() { group_.stop(); }  // parks

 private:
  // As of the last tick.
  struct Tables {
    Lsn applied;
    std::vector<std::string> files;
    int snapshots_owed = 0;
  };

  void tend_tables();
  Result<void> tend_partition(PartitionId partition, Tables& tables);
  void tend_stream(std::uint32_t stream, wal::Wal& wal);
  bool wait_for_tick(Instant& last);  // False: cancelled.
  void report(const io::Field& subject, const Error& why);

  const Needs needs_;
  const Duration tick_;
  io::Group group_;
};

}  // namespace perdure::scrub
