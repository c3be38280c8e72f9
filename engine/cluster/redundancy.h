// Decides whether the cluster can do without a node's disk. There is no I/O here: copy_survey.h
// gathers the facts. Only nodes that have responded count, because a silent one may be lost too.
//
// Fixtures: tests/engine/cluster/redundancy.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/cluster/plan.h"
#include "engine/cluster/progress.h"
#include "engine/log/chain.h"
#include "engine/log/repair.h"
#include "engine/membership/nodes.h"

namespace perdure::cluster {

struct PartitionCopies {
  PlanLine placement;
  log::Chain chain;
  std::map<NodeId, ReplicaProgress> replicas;
  std::map<LogletId, std::vector<log::Digest>> digests;  // Only check_dispensable() needs them.
};

// The last LSN that is trimmed, as far as the chain and the digests show.
Lsn trim_point_of(const PartitionCopies& copies);

// Whether other nodes have everything of the partition that `node` may have. Error: conflict.
Result<void> check_dispensable(NodeId node, const PartitionCopies& copies);

// Whether the metadata group keeps a majority among the nodes that are `present` without `node`.
// A removed node exits at once, and only such a majority can take away its vote. Error: conflict.
Result<void> check_vote_dispensable(NodeId node, const std::vector<NodeId>& voters,
                                    const std::set<NodeId>& present);

// Names the nodes without any one of which the replication cannot be met. Empty if there are none,
// or if there is only one copy.
std::string why_no_spare(const membership::Nodes& nodes, log::Replication replication);

// A reason why the loss of one more node could lose data, or stop writes or the metadata group.
struct Risk {
  enum class Kind : std::uint8_t {
    configuration,  // Only an operator can end it.
    node_down,
    restoring,  // It ends by itself.
    no_spare,   // No data would be lost, but writes would wait for the node.
  };
  Kind kind = Kind::restoring;
  std::string why;
};

struct RedundancyFacts {
  const membership::Nodes& nodes;
  log::Replication replication;
  std::set<NodeId> usable;
  std::optional<std::vector<NodeId>> voters;  // absent if no member has named them
  std::vector<PartitionCopies> partitions;
  std::set<NodeId> unresponsive = {};  // usable by gossip, which notices a failure only later
  bool has_full_disks = false;         // Such a node cannot take the writes of another.
};

// Empty if any one node may be lost. A partition has at most one risk.
std::vector<Risk> risks_of_next_loss(const RedundancyFacts& facts);

// The LSN that all replicas must checkpoint before the partition is free of risks.
Lsn checkpoint_for_redundancy(const PartitionCopies& copies, const membership::Nodes& nodes);

}  // namespace perdure::cluster
