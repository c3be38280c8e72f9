#include "engine/cluster/bootstrap.h"

#include <utility>

#include "engine/cluster/identity.h"
#include "engine/cluster/joining.h"
#include "engine/io/clock.h"
#include "engine/io/peers.h"
#include "engine/io/trace.h"
#include "engine/membership/node_files.h"
#include "engine/metadata/metadata_update.h"

namespace perdure::cluster {
namespace {

constexpr Duration config_pause = std::chrono::milliseconds(100);
constexpr Duration moved_pause = std::chrono::seconds(3);

}  // namespace

Instant patience_of(io::World& world, const membership::Nodes& known) {
  const bool alone = known.nodes.size() <= 1;
  return alone ? world.clock.steady() + open_patience : io::never;
}

Result<ClusterConfig> cluster_config(io::World& world, metadata::Metadata& store, NodeId self,
                                     const membership::Nodes& known, const ClusterConfig& wanted) {
  if (self == founder) {
    return metadata::update<ClusterConfig>(
        world, store, cluster_key, patience_of(world, known),
        [&wanted](const ClusterConfig& config) -> Result<ClusterConfig> {
          return config.partitions != 0 ? config : wanted;
        });
  }
  while (true) {
    TRY(found, store.get(cluster_key, patience_of(world, known)));
    if (found.version > 0) return wire::decode<ClusterConfig>(found.value);
    TRY_VOID(world.fibers.sleep_until(world.clock.steady() + config_pause));
  }
}

Result<void> apply_start_paused(io::World& world, metadata::Metadata& store, NodeId self,
                                const membership::Nodes& known, const ClusterConfig& current,
                                bool start_paused) {
  if (current.paused_by == paused_by_restore) {
    world.trace.event(io::Level::warn, "node.paused", {{"why", why_paused_by_restore}});
    return {};
  }
  if (start_paused != (current.paused_by == self)) {
    TRY_VOID(metadata::update<ClusterConfig>(world, store, cluster_key, patience_of(world, known),
                                             [=](ClusterConfig config) -> Result<ClusterConfig> {
                                               if (start_paused) config.paused_by = self;
                                               if (!start_paused && config.paused_by == self)
                                                 config.paused_by = NodeId(0);
                                               return config;
                                             }));
  }
  if (start_paused) {
    world.trace.event(io::Level::warn, "node.paused",
                      {{"why", "no handler starts until `perdure cluster resume`"}});
  }
  return {};
}

Result<void> register_life(io::World& world, metadata::Metadata& store,
                           const membership::NodeEntry& process, membership::Nodes& known) {
  bool has_proposed = false;
  const auto with_process = [&](membership::Nodes nodes) -> Result<membership::Nodes> {
    // The store forgets old proposals, so one that is repeated late conflicts with its own effect.
    const membership::NodeEntry* const self = nodes.find(process.id);
    const bool is_registered =
        self != nullptr && self->life == process.life && !nodes.was_removed(process.id);
    if (std::exchange(has_proposed, true) && is_registered) return nodes;
    if (nodes.was_removed(process.id)) known = nodes;
    if (nodes.nodes.empty()) {
      TRY(first, membership::joined({}, process));
      nodes = std::move(first);
    }
    return membership::started(std::move(nodes), process);
  };
  TRY(registered, metadata::update<membership::Nodes>(world, store, membership::nodes_key,
                                                      patience_of(world, known), with_process));
  known = std::move(registered);
  return {};
}

void look_where_one_would_join(io::World& world, const Layout& layout,
                               const std::vector<std::string>& addresses) {
  const auto is_waiting = [&layout] { return layout.partitions == 0; };
  while (world.fibers.sleep_until(world.clock.steady() + moved_pause) && is_waiting()) {
    for (const std::string& address : addresses) {
      const Result<NodeId> there = who_is_at(world, address);
      if (there && *there != layout.node && is_waiting()) world.peers.set_address(*there, address);
    }
  }
}

void keep_whom_we_know(io::World& world, ClusterState& state) {
  std::uint64_t kept = 0;
  while (state.wait_for_nodes(kept + 1)) {
    kept = state.nodes_version();
    const Result<void> written = membership::keep_known_nodes(world.disk, state.nodes());
    if (!written) {
      world.trace.event(io::Level::warn, "node.address_book.not_kept",
                        {{"why", written.error().detail}});
    }
  }
}

}  // namespace perdure::cluster
