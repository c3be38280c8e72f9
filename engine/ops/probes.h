// The decisions behind GET /health/live and GET /health/ready, without I/O.
//
// Liveness fails only for what a restart of this process may cure, never because of another node.
// Readiness must not empty a load balancer while the cluster can still do some work. It therefore
// tolerates unavailable partitions as long as one is available, and it considers the lag of
// replicas only until they have caught up for the first time.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/time.h"
#include "engine/ops/cluster_view.h"

namespace perdure::ops {

struct Reason {
  std::string_view code;
  std::string message;
};
using Reasons = std::vector<Reason>;  // empty: the probe passes

// A partition, as this node knows it from placement and gossip.
struct PlacedPartition {
  std::uint64_t id = 0;
  bool available = false;  // Its leader and enough log servers are alive.
  bool placed_here = false;
  bool led_here = false;
  std::optional<std::uint64_t> leader_applied = {};  // Needed only while catching up.
};

struct NodeFacts {
  enum class Phase { starting, serving, stopping };
  Phase phase = Phase::starting;
  bool draining = false;                         // its membership state
  std::vector<std::optional<ShardView>> shards;  // absent: the shard did not answer in time
  std::vector<PlacedPartition> partitions;
  std::optional<cluster::DiskSpace> disk = {};  // absent on a node that stores no data
  std::optional<SickNode> sickness = {};
};

class Probes {
 public:
  static constexpr Duration answer_timeout = std::chrono::seconds(2);
  static constexpr Duration stuck_after = std::chrono::seconds(60);
  static constexpr Duration write_age_max = std::chrono::seconds(4);  // of a node that is ready
  static constexpr std::uint64_t lag_records_max = 1000;

  // Progress is measured between calls, so the first call never finds a disk or a partition stuck.
  Reasons liveness(const NodeFacts& node, Instant now);
  Reasons readiness(const NodeFacts& node, Instant now);
  bool has_caught_up() const { return caught_up_; }

 private:
  struct Pending {
    std::uint64_t position = 0;
    Instant since;
  };
  // By reason code and the number of the stream or partition.
  std::map<std::pair<std::string_view, std::uint64_t>, Pending> pending_;
  bool caught_up_ = false;
};

// The JSON body. `passed` and `failed` are the two values of its `status`.
std::string probe_text(const Reasons& reasons, std::string_view passed, std::string_view failed);

}  // namespace perdure::ops
