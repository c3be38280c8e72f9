// engine/cluster/cluster_state.h
//
// What a shard knows of the cluster: its nodes, the plan of its partitions, and who is alive.
//
//     metadata "cluster"    ─► replication()
//     metadata "nodes"      ─► nodes()   ─► Peers::set_address, log::Candidates
//     metadata "partitions" ─► plan()    ─► who leads which partition, who follows
//     Pulse (pulse.h)       ─► usable()
//
// All of it may be old: it decides who is asked and who tries, never what is true.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/cluster/disk_space.h"
#include "engine/cluster/layout.h"
#include "engine/cluster/plan.h"
#include "engine/io/peers.h"
#include "engine/log/nodeset.h"
#include "engine/membership/nodes.h"
#include "engine/membership/pulse.h"
#include "engine/metadata/watched.h"

namespace perdure::cluster {

class ClusterState {
 public:
  ClusterState(io::World& world, metadata::Metadata& metadata, const Layout& layout);

  Result<void> open(Instant deadline);  // parks
  void stop();                          // parks
  // Park until that version or a later one is seen.  Errors: timed_out, cancelled.
  Result<void> wait_for_nodes(std::uint64_t version, Instant deadline = io::never);
  Result<void> wait_for_plan(std::uint64_t version, Instant deadline = io::never);

  const membership::Nodes& nodes() const { return nodes_.now(); }
  std::uint64_t nodes_version() const { return nodes_.version(); }
  const Plan& plan() const { return plan_.now(); }
  std::uint64_t plan_version() const { return plan_.version(); }
  log::Replication replication() const { return config_.now().replication; }
  bool is_paused() const { return config_.now().paused_by != NodeId(0); }  // no handler may start
  bool is_paused_by_restore() const { return config_.now().paused_by == paused_by_restore; }
  membership::Usable& usable() { return usable_; }
  bool is_usable(NodeId node) const { return usable_.is(node); }
  // Called in the turn in which any of them changed; may not park.
  void on_change(std::function<void()> changed) { changed_.push_back(std::move(changed)); }
  void changed();

  // Nothing, when the plan does not have it.
  const PlanLine* line_of(PartitionId) const;
  // The shard that should lead it.  Nothing: nobody.
  std::optional<io::ShardAddress> leader_of(PartitionId) const;
  // Where a node has a partition's stream.
  std::optional<io::ShardAddress> shard_of(NodeId, PartitionId) const;
  // Whoever may have copies of the log.
  std::vector<log::Candidate> log_servers() const;
  bool is_alone() const;  // in the cluster

  const DiskSpace& disk() const { return disk_; }  // of this node
  bool has_full_disks() const { return disk_.is_full() || usable_.has_full_disks(); }
  bool is_log_short_of_space() const { return usable_.is_log_short_of_space(); }  // on any node
  void set_disk(const DiskSpace& disk);
  // The level of the fullest disk that the partition cannot do without, of a replica or the log.
  DiskLevel disk_level_of(PartitionId) const;

 private:
  void take_nodes();
  DiskLevel disk_of(NodeId) const;
  bool can_log_avoid(DiskLevel) const;

  io::World& world_;
  const Layout& layout_;
  membership::Usable usable_;
  DiskSpace disk_{.free_bytes = UINT64_MAX};
  metadata::Watched<ClusterConfig> config_;
  metadata::Watched<membership::Nodes> nodes_;
  metadata::Watched<Plan> plan_;
  std::vector<std::function<void()>> changed_;
};

// Gives Peers the addresses of all other nodes, and takes back those of nodes that are gone.
void tell_addresses(io::Peers&, const membership::Nodes&);

}  // namespace perdure::cluster
