// engine/cluster/voting.h
//
// Which nodes belong in the metadata group, and how a node asks for its vote there.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "engine/io/world.h"
#include "engine/membership/nodes.h"
#include "engine/metadata/raft_metadata.h"

namespace perdure::cluster {

// Those who are to keep the metadata: voters of its group, or about to be.
std::vector<NodeId> members_of(const membership::Nodes& nodes, NodeId without);
std::vector<std::uint64_t> member_numbers(const membership::Nodes& nodes);

struct VoterNeeds {
  io::World& world;
  const metadata::RaftMetadata& store;  // this node's member of the group
  metadata::Members& members;
  NodeId self;
  std::function<const membership::Nodes&()> nodes;  // the latest node list
  std::function<void()> removed = {};  // called if the group refuses the node as a removed one

  bool is_voter() const { return store.raft().configuration().is_voter(self); }
};

// Until the group has made it a voter, however often that takes; or the node is gone.
void ask_to_be_a_member(const VoterNeeds&);

}  // namespace perdure::cluster
