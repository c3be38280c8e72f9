#include "engine/cluster/cluster_state.h"

#include <algorithm>

namespace perdure::cluster {
namespace {

using membership::NodeEntry;
using membership::NodeState;

log::StorageState storage_of(NodeState state) {
  switch (state) {
    case NodeState::joining: return log::StorageState::provisioning;
    case NodeState::active: return log::StorageState::read_write;
    case NodeState::draining: return log::StorageState::read_only;
    case NodeState::gone: return log::StorageState::gone;
  }
  return log::StorageState::provisioning;
}

// False for "10.0.0.1:5122" and "[::1]:5122".
bool has_host_name(std::string_view address) {
  return !address.starts_with('[') &&
         address.find_first_not_of("0123456789.:") != std::string_view::npos;
}

}  // namespace

ClusterState::ClusterState(io::World& world, metadata::Metadata& metadata, const Layout& layout)
    : world_(world),
      layout_(layout),
      config_(world, metadata, cluster_key, [this] { changed(); }),
      nodes_(world, metadata, membership::nodes_key, [this] { take_nodes(); }),
      plan_(world, metadata, plan_key, [this] { changed(); }) {}

Result<void> ClusterState::open(Instant deadline) {
  TRY_VOID(config_.open(deadline));
  TRY_VOID(nodes_.open(deadline));
  return plan_.open(deadline);
}

void ClusterState::stop() {
  config_.stop();
  nodes_.stop();
  plan_.stop();
}

Result<void> ClusterState::wait_for_nodes(std::uint64_t version, Instant deadline) {
  return nodes_.reached(version, deadline);
}

Result<void> ClusterState::wait_for_plan(std::uint64_t version, Instant deadline) {
  return plan_.reached(version, deadline);
}

void ClusterState::take_nodes() {
  tell_addresses(world_.peers, nodes_.now());
  changed();
}

void ClusterState::changed() {
  for (const auto& told : changed_) told();
}

const PlanLine* ClusterState::line_of(PartitionId partition) const {
  const auto& lines = plan_.now().lines;
  const auto found = std::ranges::lower_bound(lines, partition, {}, &PlanLine::partition);
  return found == lines.end() || found->partition != partition ? nullptr : &*found;
}

std::optional<io::ShardAddress> ClusterState::leader_of(PartitionId partition) const {
  const PlanLine* const line = line_of(partition);
  if (line == nullptr || !line->leader) return std::nullopt;
  return shard_of(*line->leader, partition);
}

std::optional<io::ShardAddress> ClusterState::shard_of(NodeId node, PartitionId partition) const {
  if (node == layout_.node) {
    return io::ShardAddress{.node = node, .shard = layout_.shard_of(partition)};
  }
  const NodeEntry* const entry = nodes_.now().find(node);
  if (entry == nullptr || entry->state == NodeState::gone) return std::nullopt;
  const std::uint64_t stream = partition.raw() % std::max(entry->streams, 1U);
  return io::ShardAddress{
      .node = node, .shard = static_cast<std::uint32_t>(stream % std::max(entry->shards, 1U))};
}

std::vector<log::Candidate> ClusterState::log_servers() const {
  std::vector<log::Candidate> servers;
  const bool avoids_full_disks = has_full_disks() && can_log_avoid(DiskLevel::full);
  for (const NodeEntry& node : nodes_.now().nodes) {
    if (!node.has(membership::NodeRole::log)) continue;
    servers.push_back({.member = {.node = node.id, .zone = node.zone, .region = node.region},
                       .state = storage_of(node.state),
                       .alive = node.id == layout_.node || usable_.is(node.id)});
    if (avoids_full_disks && node.state == NodeState::active &&
        disk_of(node.id) >= DiskLevel::full) {
      servers.back().state = log::StorageState::read_only;
    }
  }
  return servers;
}

void ClusterState::set_disk(const DiskSpace& disk) {
  if (std::exchange(disk_, disk).report.level != disk.report.level) changed();
}

DiskLevel ClusterState::disk_of(NodeId node) const {
  return node == layout_.node ? disk_.report.level : usable_.disk_of(node);
}

// Whether a write quorum needs no live log server whose disk has reached this level.
bool ClusterState::can_log_avoid(DiskLevel level) const {
  std::vector<log::Member> others;
  bool is_reached = false;
  for (const NodeEntry& node : nodes().nodes) {
    if (!node.has(membership::NodeRole::log) || node.state != NodeState::active) continue;
    if (disk_of(node.id) >= level) {
      is_reached = true;
    } else if (node.id == layout_.node || usable_.is(node.id)) {
      others.push_back({.node = node.id, .zone = node.zone, .region = node.region});
    }
  }
  return !is_reached || log::check_nodeset(others, replication()).has_value();
}

DiskLevel ClusterState::disk_level_of(PartitionId partition) const {
  if (!has_full_disks()) return DiskLevel::ok;
  if (!can_log_avoid(DiskLevel::critical)) return DiskLevel::critical;
  std::vector<DiskLevel> levels;
  if (const PlanLine* const line = line_of(partition)) {
    for (const NodeId node : line->replicas) levels.push_back(disk_of(node));
  }
  return std::max(fullest_needed(std::move(levels), replication().copies),
                  can_log_avoid(DiskLevel::full) ? DiskLevel::ok : DiskLevel::full);
}

bool ClusterState::is_alone() const {
  return std::ranges::none_of(nodes_.now().nodes, [this](const NodeEntry& node) {
    return node.id != layout_.node && node.state != NodeState::gone;
  });
}

void tell_addresses(io::Peers& peers, const membership::Nodes& nodes) {
  const NodeId self = peers.self().node;
  const NodeEntry* const own = nodes.find(self);
  // DNS may give the others this node's previous IP address for a while, so it dials them all.
  const bool dials_first = own != nullptr && has_host_name(own->address);
  for (const NodeEntry& node : nodes.nodes) {
    if (node.id == self) continue;
    peers.set_address(node.id, node.state == NodeState::gone ? std::string() : node.address);
    if (!dials_first || node.state == NodeState::gone) continue;
    for (std::uint32_t shard = 0; shard < node.shards; ++shard) {
      peers.open_link({.node = node.id, .shard = shard});
    }
  }
}

}  // namespace perdure::cluster
