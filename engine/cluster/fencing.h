// engine/cluster/fencing.h
//
// Stops a process that the cluster no longer accepts: its node was removed, or a later
// incarnation of the node has registered.  Runs on shard 0.
#pragma once

#include <functional>
#include <optional>

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/layout.h"
#include "engine/cluster/voting.h"
#include "engine/membership/failure_detector.h"

namespace perdure::cluster {

struct FencingNeeds {
  io::World& world;
  metadata::Metadata& metadata;
  ClusterState& state;
  const membership::FailureDetector& detector;
  const Layout& layout;
  std::optional<VoterNeeds> voter;         // absent without the metadata role
  std::function<void(const Error&)> stop;  // ends the process; may not park
  std::function<void()> removed = {};      // called before `stop`, if that is the reason
};

// Calls `stop` if `nodes` or gossip says that this process must end.
void stop_if_over(const FencingNeeds&, const membership::Nodes& nodes);

// Whether the node is in the list, or has been.
bool has_joined(const membership::Nodes& nodes, NodeId node);
// For a node of this cluster that has connected. It got its id only after the metadata store had
// committed its entry, so a store without that entry has gone back in time. Parks until the store
// responds. Errors: fenced, in that case; those of the store.
Result<void> check_has_joined(metadata::Metadata& store, NodeId peer);

// A member that was removed from the metadata group gets no more entries, so it never sees its own
// removal.  While the node is isolated, this reads the node list from the group's leader.  It also
// asks for the vote back after an unfinished removal.  Returns when it is cancelled.
void ask_when_lonely(const FencingNeeds&);

}  // namespace perdure::cluster
