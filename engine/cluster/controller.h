// engine/cluster/controller.h
//
// Sees to it that the plan fits the cluster; on the node whose member leads the metadata
// group, and idle on the others.
//
//     nodes, who is alive ──► cluster::place() ──► what of it is doable() ──► "partitions"
//     how far replicas are ───────┴──────────────────────────┘
//     nodes               ──► members of the metadata group: the gone out.  Newcomers ask to be
//                             members themselves (voting.h)
//     what all builds know ──► features in use (wire/features.h)
//
// Two controllers may be at work for a while: the plan is changed by compare-and-set, so one
// of them finds that somebody was faster, and looks again.
//
// Not here   which replica may lead (takeover.h) or be removed (removal.h);
//            carrying the plan out (replicas.h): every node goes by it on its own
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/plan.h"
#include "engine/cluster/progress.h"
#include "engine/io/fibers.h"
#include "engine/io/world.h"
#include "engine/membership/pulse.h"
#include "engine/metadata/raft_metadata.h"
#include "engine/rpc/rpc.h"

namespace perdure::cluster {

class Controller {
 public:
  Controller(io::World& world, metadata::RaftMetadata& metadata, const ClusterState& state,
             const membership::Pulse& pulse, const Layout& layout, rpc::Rpc& rpc);

  void start();
  void stop();                               // parks
  void look() { changed_.notify_all(); }     // something changed
  void set_overdue(std::set<NodeId> nodes);  // see node_health.h
  // The live nodes whose reports the verdicts cover.
  void set_judged(std::set<NodeId> nodes) { judged_ = std::move(nodes); }
  void set_avoiding_lead(std::set<NodeId> nodes) { avoiding_lead_ = std::move(nodes); }
  void set_unable_to_invoke(std::set<NodeId> nodes) { unable_to_invoke_ = std::move(nodes); }

 private:
  void run();
  Result<bool> improve_plan();  // whether there was something to change
  void hand_over_group();
  Result<void> tend_group();
  Result<void> tend_features();
  bool is_verdict_current(NodeId, const std::vector<PlacedNode>&) const;
  bool postpone_handovers(const Plan& before, Plan& next, const std::vector<PlacedNode>&);
  Heirs heirs_in(const Plan&, const std::vector<PlacedNode>&);
  bool may_let_go(const PlanLine& before, const PlanLine& after, const membership::Nodes&);
  bool has_caught_up(PartitionId, NodeId candidate, NodeId leader);
  std::optional<ReplicaProgress> progress_of(PartitionId, NodeId, Lsn checkpoint_wanted = {});
  std::vector<PlacedNode> placed_nodes(const membership::Nodes&) const;

  io::World& world_;
  metadata::RaftMetadata& metadata_;
  const ClusterState& state_;
  const membership::Pulse& pulse_;
  const Layout& layout_;
  rpc::Rpc& rpc_;
  std::set<NodeId> judged_, overdue_, avoiding_lead_, unable_to_invoke_;
  io::Event changed_;
  io::Group group_;
};

}  // namespace perdure::cluster
