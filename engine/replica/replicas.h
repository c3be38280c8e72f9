// engine/replica/replicas.h
//
// The partitions of this shard: a Replica (replica.h) for each that the plan gives this node
// and that belongs to this shard.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "engine/cluster/cluster_state.h"
#include "engine/io/world.h"
#include "engine/log/chains.h"
#include "engine/log/log.h"
#include "engine/log/loglet_store.h"
#include "engine/processor/bounds.h"
#include "engine/processor/needs.h"
#include "engine/replica/archive.h"
#include "engine/replica/checkpointer.h"
#include "engine/replica/replica.h"
#include "engine/routing/partitions.h"

namespace perdure::replica {

// The settings that replicas use; node::Options describes them.
struct ReplicaOptions {
  std::uint32_t features = 0;
  Duration checkpoint_every = {};
  processor::Bounds bounds;
  processor::Witness* witness = nullptr;
};

// All but the options are borrowed, and outlive the Replicas.
struct ReplicaNeeds {
  io::World& world;
  rpc::Rpc& rpc;
  ReplicaOptions options;
  const cluster::Layout& layout;
  const cluster::ClusterState& state;
  metadata::Metadata& metadata;
  log::Chains& chains;
  const std::map<std::uint32_t, std::unique_ptr<log::LogletStore>>& loglets;  // by stream
  const log::Cluster& cluster;
  routing::Partitions& partitions;
  processor::Handlers& handlers;
  Checkpointer& checkpointer;
  Archive* archive = nullptr;  // null without backups
  // Whether the leader may restart without repeating a step; it polls. Parks briefly.
  std::function<bool(PartitionId)> prepare_handover = [](PartitionId) { return true; };
  std::function<bool()> knows_time = [] { return true; };  // A replica leads only then; it polls.

  log::LogletStore& loglets_of(PartitionId partition) const {
    return *loglets.at(layout.stream_of(partition));
  }
};

class Replicas {
 public:
  explicit Replicas(const ReplicaNeeds& needs);

  void start();
  void rest();  // parks: none of them follows or leads any more
  void stop();  // parks: and all they stand on goes
  void look();  // something of ClusterState changed
  // Parks until all that the plan gives this shard lead or follow; returns the first failure.
  // What failed is tried again all the same.
  Result<void> wait_settled();
  // After wait_settled(): whether some partition works, and the others have only lost their tables.
  // Damage to the log may concern every partition.
  bool can_serve_in_part() const;
  // Of this node's partitions none is led by it any more that somebody else could lead.  Parks.
  Result<void> wait_until_none_leads(Instant deadline);

  const std::map<PartitionId, std::shared_ptr<Replica>>& all() const { return replicas_; }
  void check_invariants() const;

 private:
  void run();
  void make_ours();
  Result<void> discard_moved();
  bool is_ours(const cluster::PlanLine& line) const;
  bool has_heir(PartitionId partition) const;

  const ReplicaNeeds needs_;
  // Shared with who parks in one while the plan takes it away.
  std::map<PartitionId, std::shared_ptr<Replica>> replicas_;
  bool started_ = false;
  std::optional<PartitionId> discarding_;
  io::Event changed_;
  io::Group group_;
};

}  // namespace perdure::replica
