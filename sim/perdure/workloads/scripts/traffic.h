// sim/perdure/workloads/scripts/traffic.h
//
// Counts the frames that the nodes of a simulated cluster send each other, by purpose. The same
// options always give the same counts. A request and its response have the same purpose. Not
// counted: frames between the shards of one node, HTTP, and the pings and framing of real sockets.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "engine/base/result.h"
#include "engine/base/time.h"

namespace perdure::sim {

enum class Purpose : std::uint8_t {
  requests,    // from an ingress or an outbox to a partition's leader
  log_writes,  // records, acknowledgements and commit notices
  log_reads,   // of followers and new leaders, and their polls for the tail
  gossip,
  raft,
  metadata,  // reads and writes that are sent to the metadata leader
  watches,
  progress,  // of replicas, for the controller and for trimming
  trimming,
  sealing,  // with the repair of a loglet's tail
  other,
};
inline constexpr std::size_t purposes = static_cast<std::size_t>(Purpose::other) + 1;
std::string_view name_of(Purpose purpose);

struct Traffic {
  struct Count {
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;
  };
  std::array<Count, purposes> counts = {};

  const Count& of(Purpose purpose) const { return counts.at(static_cast<std::size_t>(purpose)); }
  Count total() const;
};

struct TrafficOptions {
  std::uint32_t nodes = 3;  // at least 3
  bool all_vote = false;    // false: three nodes have the metadata role
  std::uint32_t partitions_per_node = 2;
  std::uint32_t clients = 64;
  std::uint64_t invocations = 2000;  // at least
  // A minute includes one checkpoint, trim and sweep of each partition.
  Duration idle = std::chrono::minutes(1);
  std::uint64_t seed = 1;
};
inline constexpr Duration failover_window = std::chrono::seconds(5);

struct TrafficReport {
  std::uint64_t invocations = 0;
  Traffic load;      // while the clients ran those invocations
  Traffic idle;      // during TrafficOptions::idle, after the load
  Traffic failover;  // during the failover_window after the metadata leader froze, without load
};

// Replication is 2, and each node has one shard. Error: failed, if a check of the run failed.
Result<TrafficReport> measure_traffic(const TrafficOptions& options);

}  // namespace perdure::sim
