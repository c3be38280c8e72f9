#include "sim/perdure/cluster/fleet.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "engine/cluster/node_health.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/perdure/check/at_rest.h"
#include "sim/perdure/check/obligations.h"
#include "sim/perdure/cluster/close_trace.h"
#include "sim/perdure/cluster/node_guest.h"
#include "sim/perdure/cluster/restart_settings.h"
#include "sim/perdure/cluster/shard_view.h"

namespace perdure::sim {
namespace {

std::string port_of_nodes(const std::string& host) { return host + ":5122"; }

// What an operator has pinned or frozen is his business.
// With one copy, a partition can move to any of the `workers`.
std::string unbalanced(const cluster::Plan& plan, const std::vector<NodeId>& workers) {
  std::map<NodeId, std::uint64_t> led;
  for (const cluster::PlanLine& line : plan.lines) ++led[*line.leader];
  for (const cluster::PlanLine& line : plan.lines) {
    if (line.frozen || line.pinned) continue;
    for (const NodeId replica : line.replicas.size() > 1 ? line.replicas : workers) {
      if (led[*line.leader] < led[replica] + 2) continue;
      return fmt::format(
          "leaders are unbalanced: n{} leads {} partitions, while n{}, which could lead partition "
          "{}, leads {}",
          line.leader->raw(), led[*line.leader], replica.raw(), line.partition.raw(), led[replica]);
    }
  }
  return {};
}

}  // namespace

// --- starting ----------------------------------------------------------------------------

Fleet::Fleet(Experiment& experiment, const FleetShape& shape, const node::Options& options,
             Replicas& replicas, RaftGroup& group, const Prepare& prepare)
    : shape_(shape), names_(shape.names()) {
  Universe& universe = experiment.universe();
  for (std::uint32_t i = 0; i < shape.nodes; ++i) {
    const std::uint32_t shards_max =
        std::max(shape.shards[i], shape.restarts_change_settings ? restart_shards_max : 1);
    hosts_.push_back(
        &universe.add_host({.name = names_[i], .shards = shards_max, .keeps_disk_faults = true}));
    hosts_.back()->use_shards(shape.shards[i]);
  }
  for (std::uint32_t i = 0; i < shape.nodes; ++i) {
    Host& host = *hosts_[i];
    node::Options own = options;
    own.node_name = host.name();
    own.advertised_node = port_of_nodes(host.name());
    own.advertised_ingress = "http://" + host.name() + ":8080/";
    own.replication = shape.replication();
    own.region = shape.region_of(i);
    own.zone = shape.zone_of(i);
    own.roles = shape.roles_of(i);
    own.witness = &replicas.witness(host);
    for (const std::string& name : names_) {
      if (name != host.name()) own.join.push_back(port_of_nodes(name));
    }
    const WrapTrace closer = [&universe, &host, &group](io::Trace& below) {
      return std::make_unique<CloseTrace>(universe, host, group, below);
    };
    const std::uint32_t upgraded_in = shape.upgraded_in.empty() ? 0 : shape.upgraded_in[i];
    host.start([&universe, &host, own, closer, first = i == 0, upgraded_in,
                old_features = shape.upgraded_from, changes = shape.restarts_change_settings,
                prepare](std::span<const io::World> worlds) -> std::unique_ptr<Guest> {
      node::Options this_time = own;
      if (first && host.wipes() == 0) this_time.join.clear();  // its first disk makes the cluster
      if (host.incarnation() < upgraded_in) this_time.features = old_features;
      if (changes) change_settings(universe, host, this_time);
      if (prepare && !prepare(host, this_time)) return std::make_unique<Guest>();
      return node_guest(host, this_time, closer)(worlds);
    });
  }
}

void Fleet::finish_upgrade() const {
  for (std::size_t i = 0; i < shape_.upgraded_in.size(); ++i) {
    Host& host = *hosts_[i];
    while (host.incarnation() < shape_.upgraded_in[i]) {
      if (host.up()) host.crash(Death::process_crash);
      host.restart();
    }
  }
}

// --- looking -----------------------------------------------------------------------------

struct Fleet::Seen {
  Host* host;
  std::vector<ShardView> shards;

  const ShardView& first() const { return shards.front(); }
  NodeId node() const { return first().layout().node; }
  const replica::Replica* replica(PartitionId partition) const {
    for (const ShardView& shard : shards) {
      if (!shard.replicas()) continue;
      const auto found = shard.replicas()->all().find(partition);
      if (found != shard.replicas()->all().end()) return found->second.get();
    }
    return nullptr;
  }
  // Whatever the plan says.
  bool leads(PartitionId partition) const {
    const replica::Replica* const here = replica(partition);
    return here != nullptr && here->partition() != nullptr && here->partition()->leads();
  }
  static const cluster::Plan& latest_plan(const std::vector<Seen>& servers) {
    const auto latest = std::ranges::max_element(
        servers, {}, [](const Seen& server) { return server.first().state()->plan_version(); });
    return latest->first().state()->plan();
  }
};

std::vector<Fleet::Seen> Fleet::look() const {
  std::vector<Seen> seen;
  for (Host* const host : hosts_) {
    Seen server{.host = host, .shards = shards_on(*host)};
    const bool stands =
        !server.shards.empty() && std::ranges::all_of(server.shards, [](const ShardView& shard) {
          return shard.state() && shard.is_serving();
        });
    if (stands) seen.push_back(std::move(server));
  }
  return seen;
}

std::string Fleet::unformed() const {
  const std::vector<Seen> servers = look();
  if (servers.size() < hosts_.size()) {
    return fmt::format("only {} of {} servers are running", servers.size(), hosts_.size());
  }
  std::map<NodeId, const Seen*> by_node;
  for (const Seen& server : servers) {
    by_node[server.node()] = &server;
    if (!server.first().loss_reports().empty())
      return "a loss is reported: " + server.first().loss_reports().front();
    const metadata::RaftMetadata* const member = server.first().metadata_member();
    const auto& nodes = server.first().state()->nodes();
    for (const Seen& other : servers) {
      const membership::NodeEntry* const entry = nodes.find(other.node());
      if (entry == nullptr || entry->state != membership::NodeState::active) {
        return fmt::format("{} is not an active node in the view of {}", other.host->name(),
                           server.host->name());
      }
      if (member == nullptr || !other.first().metadata_member()) continue;
      if (!member->raft().configuration().is_voter(other.node())) {
        return fmt::format("{} is not a voter in the view of {}", other.host->name(),
                           server.host->name());
      }
    }
    if (member == nullptr) continue;
    const auto& group = member->raft().configuration();
    if (group.voters.size() != shape_.voters()) {
      return fmt::format("the metadata group has {} voters in the view of {}", group.voters.size(),
                         server.host->name());
    }
  }
  const cluster::Plan& plan = Seen::latest_plan(servers);
  if (plan.lines.size() < servers.front().first().layout().partitions)
    return "the partitions have no placement";
  for (const cluster::PlanLine& line : plan.lines) {
    const std::string which = fmt::format("partition {}", line.partition.raw());
    if (line.replicas.size() != shape_.copies) {
      return fmt::format("{} has {} replicas", which, line.replicas.size());
    }
    if (!line.leader) return which + " has no leader";
    std::set<std::string> zones;
    for (const NodeId node : line.replicas) {
      const auto server = by_node.find(node);
      if (server == by_node.end())
        return fmt::format("{} is placed on n{}, which is not running", which, node.raw());
      const replica::Replica* const replica = server->second->replica(line.partition);
      const std::string where = which + " on " + server->second->host->name();
      if (replica == nullptr || replica->partition() == nullptr) return where + " is not open";
      if (replica->partition()->broken()) return where + " has failed";
      if (replica->partition()->leads() != (node == line.leader)) {
        return where + (node == line.leader ? " is the placed leader but does not lead"
                                            : " leads but is not the placed leader");
      }
      zones.insert(server->second->first().options().zone);
    }
    if (zones.size() < shape_.zones && !line.frozen) return which + " is in too few zones";
  }
  return {};
}

std::string Fleet::unrest() const {
  if (std::string why = unformed(); !why.empty()) return why;
  std::vector<NodeId> workers;
  for (const Seen& server : look()) {
    if (server.first().options().has(membership::NodeRole::worker))
      workers.push_back(server.node());
  }
  if (std::string why = unbalanced(Seen::latest_plan(look()), workers); !why.empty()) return why;
  for (const Seen& server : look()) {
    const cluster::ClusterState& state = *server.first().state();
    if (state.disk().is_full()) return server.host->name() + " counts its disk as full";
    if (!server.first().flapping_nodes().empty())
      return server.host->name() + " reports a node as flapping";
    for (const auto& [node, defect] : server.first().defects_of_nodes()) {
      if (defect == name_of(cluster::Defect::flapping))
        return fmt::format("{} counts n{} as flapping", server.host->name(), node.raw());
    }
  }
  struct Applied {
    Lsn lsn;
    const Host* host;
  };
  std::map<PartitionId, Applied> applied;
  for (const Seen& server : look()) {
    for (const PartitionId id : replicated_on(*server.host)) {
      const processor::Partition* const partition = server.replica(id)->partition();
      if (partition == nullptr)  // It has left the placement, or unformed() would have said so.
        return fmt::format("{} still closes partition {}", server.host->name(), id.raw());
      const Lsn here = partition->applied();
      const auto [there, first] = applied.emplace(id, Applied{here, server.host});
      if (there->second.lsn == here) continue;
      return fmt::format(
          "replicas of partition {} differ: {} has applied LSN {}, and {} has applied LSN {}",
          id.raw(), there->second.host->name(), there->second.lsn.raw(), server.host->name(),
          here.raw());
    }
  }
  return {};
}

std::string Fleet::unled() const {
  const std::vector<Seen> servers = look();
  if (servers.empty()) return "no server is running";
  for (const cluster::PlanLine& line : Seen::latest_plan(servers).lines) {
    if (line.frozen) continue;  // an operator wants it so
    const bool is_led = std::ranges::any_of(
        servers, [&](const Seen& server) { return server.leads(line.partition); });
    if (!is_led) return fmt::format("partition {} has no leader", line.partition.raw());
  }
  return {};
}

// --- who may be away ---------------------------------------------------------------------

std::vector<Host*> Fleet::leaders_to_spare() const {
  const std::vector<Seen> servers = look();
  // Copies of what a lost disk had may still be on their way.
  const bool disk_was_lost =
      std::ranges::any_of(hosts_, [](Host* host) { return host->disk().damaged(); }) ||
      (std::ranges::any_of(hosts_, &Host::lost_data) && !missing_copies(hosts_).empty());
  std::vector<Host*> spare;
  if (disk_was_lost || shape_.copies < 2 || servers.size() < hosts_.size()) return spare;
  for (const Seen& server : servers) {
    const bool leads = std::ranges::any_of(
        Seen::latest_plan(servers).lines,
        [&](const cluster::PlanLine& line) { return server.leads(line.partition); });
    const auto index = static_cast<std::uint32_t>(&server - servers.data());
    if (leads && others_suffice(shape_, {index})) spare.push_back(server.host);
  }
  return spare;
}

}  // namespace perdure::sim
