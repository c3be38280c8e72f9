// Measures whether this node can write and reach its peers and deployments, and acts on the
// verdicts of cluster/node_health.h.
//
//     each shard ── its WAL and links ──► shard 0, with the disk probe ──► gossip
//     gossip ──► HealthTracker ──► Pulse (excluded nodes), Controller (overdue nodes), the log
//
// A node that is alone in its cluster does none of this.
#pragma once

#include <chrono>
#include <set>
#include <string>
#include <vector>

#include "engine/cluster/node_health.h"
#include "engine/io/peers.h"
#include "engine/node/deployment_probe.h"
#include "engine/node/disk_probe.h"
#include "engine/node/shard.h"
#include "engine/ops/cluster_view.h"

namespace perdure::node {

class HealthWatch {
 public:
  explicit HealthWatch(Shard::Rooms& shard);

  void start_disk_probe() { probe_.start(); }  // on shard 0, before start()
  void start();
  const cluster::NodeVerdicts& verdicts() const { return verdicts_; }  // on shard 0
  const cluster::HealthTracker& tracker() const { return tracker_; }   // on shard 0

 private:
  struct ShardHealth {
    std::chrono::milliseconds stalled{0};
    bool has_errors = false;       // since the last poll
    bool refuses_appends = false;  // for seconds
    std::vector<NodeId> unreachable;
    std::vector<std::string> unreached_deployments = {};  // since the last poll
    friend bool operator==(const ShardHealth&, const ShardHealth&) = default;
    static constexpr auto fields =
        wire::list(wire::field(1, "stalled", &ShardHealth::stalled),
                   wire::field(2, "has_errors", &ShardHealth::has_errors),
                   wire::field(3, "refuses_appends", &ShardHealth::refuses_appends),
                   wire::field(4, "unreachable", &ShardHealth::unreachable),
                   wire::field(5, "unreached_deployments", &ShardHealth::unreached_deployments));
  };

  void run();
  ShardHealth measure();
  std::vector<NodeId> nodes_with_broken_links();
  void receive(std::uint32_t shard, ShardHealth health);
  membership::HealthReport own_report() const;
  void judge();
  void log_changes(const cluster::NodeVerdicts& verdicts);

  Shard::Rooms& r_;
  std::set<io::ShardAddress> broken_links_;
  ShardHealth measured_;
  std::uint64_t failed_checkpoints_ = 0;
  Duration refusing_for_ = {};
  // On shard 0:
  std::vector<ShardHealth> shards_;
  DiskProbe probe_;
  DeploymentProbe deployments_;
  cluster::HealthTracker tracker_;
  cluster::NodeVerdicts verdicts_;
  std::set<NodeId> logged_as_sick_;
};

// For status, metrics and probes, on shard 0.
ops::SickNodes sick_nodes(const Shard::Rooms& shard);

}  // namespace perdure::node
