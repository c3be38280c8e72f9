#include "engine/ops/cluster_view.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "engine/base/hex.h"
#include "engine/cluster/redundancy.h"
#include "engine/io/clock.h"
#include "engine/io/peers.h"
#include "engine/ops/backup_routes.h"
#include "engine/ops/json.h"
#include "engine/replica/replicas.h"
#include "engine/wire/time_text.h"

namespace perdure::ops {
namespace {

constexpr Duration view_patience = std::chrono::seconds(3);

std::string roles_text(std::uint32_t roles) {
  std::string text;
  for (const auto& [role, name] : {std::pair(membership::NodeRole::metadata, "metadata"),
                                   std::pair(membership::NodeRole::log, "log"),
                                   std::pair(membership::NodeRole::worker, "worker"),
                                   std::pair(membership::NodeRole::ingress, "ingress"),
                                   std::pair(membership::NodeRole::admin, "admin")}) {
    if ((roles & static_cast<std::uint32_t>(role)) == 0) continue;
    text += (text.empty() ? "" : ",") + std::string(name);
  }
  return text;
}

Json node_json(const StatusSources& r, const membership::NodeEntry& node) {
  const StatusSources::Bound bound = node.id == r.layout.node ? r.bound : StatusSources::Bound();
  const std::optional<membership::DiskReport> disk = r.detector.disk_of(node.id);
  Json json = {
      {"id", node.id.raw()},
      {"name", node.name},
      {"incarnation", node.life.raw()},
      {"shards", node.shards},
      {"version", membership::version_of(node)},
      {"commit", membership::commit_of(node)},
      {"feature_level", node.features},
      {"state", membership::name_of(node.state)},
      {"health", membership::name_of(r.detector.health(node.id))},
      {"disk", disk ? Json(membership::name_of(disk->level)) : Json()},
      {"roles", roles_text(node.roles)},
      {"zone", node.zone},
      {"node", bound.node.value_or(node.address)},
      {"ingress",
       bound.ingress.value_or(node.has(membership::NodeRole::ingress) ? node.ingress : "")},
      {"admin", bound.admin.value_or(node.has(membership::NodeRole::admin) ? node.admin : "")}};
  if (const auto sick = r.sick.find(node.id); sick != r.sick.end()) {
    json["health"] = "sick";
    json["defect"] = sick->second.defect;
    json["why"] = sick->second.why;
  }
  return json;
}

Json replica_json(io::ShardAddress at, const PartitionView& view) {
  return {{"id", view.id},
          {"node", at.node.raw()},
          {"shard", at.shard},
          {"mode", view.broken  ? "broken"
                   : view.leads ? "leader"
                                : "follower"},
          {"epoch", view.epoch},
          {"applied", view.applied},
          {"dirty_bytes", view.dirty_bytes},
          {"snapshot_lsn", view.snapshot_lsn},
          {"snapshot_at",
           view.snapshot_at ? Json(wire::instant_text(*view.snapshot_at, 3, "Z")) : Json()}};
}

Json warnings_json(const cluster::ClusterState& state) {
  Json warnings = Json::array();
  if (std::string why = cluster::why_no_spare(state.nodes(), state.replication()); !why.empty())
    warnings.push_back(std::move(why));
  if (state.is_paused_by_restore()) warnings.push_back(cluster::why_paused_by_restore);
  for (const cluster::PlanLine& line : state.plan().lines) {
    for (const NodeId replica : line.frozen ? line.replicas : std::vector<NodeId>()) {
      const membership::NodeEntry* const node = state.nodes().find(replica);
      if (node == nullptr || node->state != membership::NodeState::draining) continue;
      warnings.push_back("node " + node->name + " cannot finish draining while partition " +
                         std::to_string(line.partition.raw()) + " is frozen");
    }
  }
  return warnings;
}

Json metadata_json(const raft::Raft* raft) {
  if (raft == nullptr) return Json::object();
  Json voters = Json::array();
  for (const NodeId voter : raft->configuration().voters) voters.push_back(voter.raw());
  return {{"leader", raft->leader() ? raft->leader()->raw() : 0},
          {"voters", std::move(voters)},
          {"term", raft->term().raw()},
          {"committed", raft->commit().raw()}};
}

}  // namespace

std::vector<PartitionView> partition_views(const replica::Replicas& replicas) {
  std::vector<PartitionView> views;
  for (const auto& [id, replica] : replicas.all()) {
    if (replica->partition() == nullptr) continue;
    const processor::Partition& partition = *replica->partition();
    views.push_back({.id = id.raw(),
                     .epoch = partition.epoch().raw(),
                     .applied = partition.applied().raw(),
                     .dirty_bytes = partition.dirt().dirty_bytes,
                     .leads = partition.leads(),
                     .broken = partition.broken().has_value()});
    PartitionView& view = views.back();
    view.is_stalled = view.leads && !view.broken && replica->is_stalled();
    if (const std::shared_ptr<log::Log> log = replica->log()) {
      view.committed = log->committed().raw();
      view.trimmed = log->trim_point().raw();
    }
    const std::vector<tables::SnapshotManifest>& snapshots = replica->snapshots()->kept();
    if (snapshots.empty()) continue;
    view.snapshot_lsn = snapshots.back().applied.raw();
    for (const tables::SnapshotFile& file : snapshots.back().files) view.table_bytes += file.size;
  }
  return views;
}

void add_snapshot_times(std::vector<PartitionView>& views,
                        const replica::Checkpointer& checkpointer, Instant now) {
  for (PartitionView& view : views) {
    const auto* const last = checkpointer.last_snapshot(PartitionId(view.id));
    if (last == nullptr) continue;
    view.snapshot_at = last->at;
    view.snapshot_age = std::chrono::floor<std::chrono::milliseconds>(now - last->since);
  }
}

void serve_view(const ViewSources& r) {
  r.rpc.serve(rpc::Verb::view, [own = r.own](std::string_view) -> Result<std::string> {
    return wire::encode(own());
  });
}

ShardViews views_of(const ViewSources& r, const std::vector<io::ShardAddress>& shards) {
  return views_of(r, shards, view_patience);
}

ShardViews views_of(const ViewSources& r, const std::vector<io::ShardAddress>& shards,
                    Duration timeout) {
  const io::ShardAddress self = r.world.peers.self();
  const Instant deadline = r.world.clock.steady() + timeout;
  ShardViews views;
  io::Group asking(r.world.fibers);
  for (const io::ShardAddress& at : shards) {
    if (at == self) {
      views[at] = r.own();
      continue;
    }
    asking.start("cluster.view", [&r, &views, at, deadline] {
      const Result<std::string> bytes = r.rpc.ask(at, rpc::Verb::view, {}, deadline);
      if (!bytes) return;
      if (Result<ShardView> view = wire::decode<ShardView>(*bytes)) views[at] = *std::move(view);
    });
  }
  asking.join();
  return views;
}

std::string cluster_text(const StatusSources& r) {
  const membership::Nodes nodes = r.state.nodes();
  std::vector<io::ShardAddress> shards;
  for (const membership::NodeEntry& node : nodes.nodes) {
    const bool away = node.id != r.layout.node && !r.detector.is_usable(node.id);
    if (node.state == membership::NodeState::gone || away) continue;
    for (std::uint32_t shard = 0; shard < node.shards; ++shard) shards.push_back({node.id, shard});
  }
  std::map<std::pair<std::uint64_t, io::ShardAddress>, PartitionView> replicas;
  std::map<std::string, std::uint64_t> backlogs;
  for (const auto& [at, view] : views_of(r.views, shards)) {
    for (const PartitionView& each : view.partitions) replicas[{each.id, at}] = each;
    for (const BacklogView& each : view.backlogs) backlogs[each.service] += each.in_memory;
  }
  Json warnings = warnings_json(r.state);
  for (const auto& [service, in_memory] : backlogs) {
    warnings.push_back("service " + service + " has a backlog, which takes " +
                       std::to_string(in_memory) +
                       " places in memory; the rest of it waits on disk");
  }
  Json listed = Json::array(), partitions = Json::array();
  for (const membership::NodeEntry& node : nodes.nodes) {
    if (node.state != membership::NodeState::gone) listed.push_back(node_json(r, node));
  }
  for (const auto& [place, replica] : replicas) {
    partitions.push_back(replica_json(place.second, replica));
  }
  return json_line({{"cluster", r.cluster_name},
                    {"fingerprint", padded_hexadecimal(r.layout.fingerprint)},
                    {"feature_level", nodes.features},
                    {"nodes", std::move(listed)},
                    {"partitions", std::move(partitions)},
                    {"metadata", metadata_json(r.raft)},
                    {"paused", r.state.is_paused()},
                    {"warnings", std::move(warnings)},
                    {"data_loss", r.loss_reports},
                    {"backup", r.backup ? backup_json(*r.backup) : Json()}});
}

}  // namespace perdure::ops
