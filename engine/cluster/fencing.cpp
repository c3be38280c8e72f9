#include "engine/cluster/fencing.h"

#include "engine/base/probe.h"
#include "engine/io/clock.h"

namespace perdure::cluster {
namespace {

constexpr Duration lonely_pause = std::chrono::seconds(2);
constexpr Duration node_list_timeout = std::chrono::seconds(10);

// A node is removed in two steps, its vote first.  If the second never came, it is still active.
bool lacks_its_vote(const FencingNeeds& r, const VoterNeeds& voter) {
  const membership::NodeEntry* const self = r.state.nodes().find(r.layout.node);
  return self != nullptr && self->state == membership::NodeState::active && !voter.is_voter();
}

}  // namespace

void stop_if_over(const FencingNeeds& r, const membership::Nodes& nodes) {
  const membership::NodeEntry* const self = nodes.find(r.layout.node);
  if (nodes.was_removed(r.layout.node)) {
    PROBE("cluster.node_was_removed");
    if (r.removed) r.removed();
    return r.stop({Code::fenced, "this node was removed from the cluster"});
  }
  // An old copy, of when the cluster had fewer nodes, learns it from others only.
  const bool superseded =
      (self != nullptr && self->life.raw() > r.layout.incarnation) || r.detector.is_superseded();
  if (superseded) {
    r.stop({Code::fenced,
            "the cluster has seen a newer incarnation of this node: this data directory is an "
            "outdated copy, or a copy of it is running elsewhere"});
  }
}

bool has_joined(const membership::Nodes& nodes, NodeId node) {
  return nodes.find(node) != nullptr || nodes.was_removed(node);
}

Result<void> check_has_joined(metadata::Metadata& store, NodeId peer) {
  TRY(stored, store.get(membership::nodes_key, io::never));
  TRY(nodes, wire::decode<membership::Nodes>(stored.value));
  if (has_joined(nodes, peer)) return {};
  return fail(Code::fenced, "the data directory is an outdated copy, from before node N" +
                                std::to_string(peer.raw()) +
                                " joined this cluster; that node has connected");
}

void ask_when_lonely(const FencingNeeds& r) {
  while (true) {
    if (r.state.is_alone()) {  // and nobody could have removed us
      if (!r.state.wait_for_nodes(r.state.nodes_version() + 1)) return;
      continue;
    }
    if (!r.world.fibers.sleep_until(r.world.clock.steady() + lonely_pause)) return;
    if (r.voter && lacks_its_vote(r, *r.voter)) ask_to_be_a_member(*r.voter);
    if (!r.detector.is_lonely()) continue;
    const auto found =
        r.metadata.get(membership::nodes_key, r.world.clock.steady() + node_list_timeout);
    if (!found) continue;
    if (const auto nodes = wire::decode<membership::Nodes>(found->value)) stop_if_over(r, *nodes);
  }
}

}  // namespace perdure::cluster
