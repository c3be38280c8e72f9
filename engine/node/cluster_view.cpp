#include "engine/node/cluster_view.h"

#include <algorithm>
#include <map>
#include <utility>

#include "engine/io/clock.h"
#include "engine/io/peers.h"
#include "engine/node/json_object.h"
#include "engine/node/rooms.h"

namespace perdure::node {
namespace {

constexpr Duration view_patience = std::chrono::seconds(3);

std::string hexadecimal(std::uint64_t number) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  for (int shift = 60; shift >= 0; shift -= 4) text += digits[number >> shift & 15];
  return text;
}

std::string roles_text(std::uint32_t roles) {
  std::string text;
  for (const auto& [role, name] :
       {std::pair(control::NodeRole::metadata, "metadata"),
        std::pair(control::NodeRole::log, "log"), std::pair(control::NodeRole::worker, "worker"),
        std::pair(control::NodeRole::ingress, "ingress"),
        std::pair(control::NodeRole::admin, "admin")}) {
    if ((roles & static_cast<std::uint32_t>(role)) == 0) continue;
    text += (text.empty() ? "" : ",") + std::string(name);
  }
  return text;
}

void append_node(std::string& out, const Shard::Rooms& r, const control::NodeEntry& node) {
  JsonObject object(out);
  object.number("id", node.id.raw());
  object.text("name", node.name);
  object.number("incarnation", node.life.raw());
  object.number("shards", node.shards);
  object.text("version", node.version);
  object.text("state", control::name_of(node.state));
  object.text("health", control::name_of(r.pulse->detector().health(node.id)));
  object.text("roles", roles_text(node.roles));
  object.text("zone", node.zone);
  const bool self = node.id == r.layout.node;
  const auto address = [&](std::string_view name, const std::unique_ptr<io::HttpServer>& server,
                           const std::string& advertised, const std::string& entered) {
    object.text(name, !self || !advertised.empty() ? entered : server ? server->address() : "");
  };
  address("node", r.node_server, r.options.advertised_node, node.address);
  address("ingress", r.ingress_server, r.options.advertised_ingress,
          node.has(control::NodeRole::ingress) ? node.ingress : "");
  address("admin", r.admin_server, {}, node.has(control::NodeRole::admin) ? node.admin : "");
}

void append_replica(std::string& out, io::ShardAddress at, const PartitionView& view) {
  JsonObject object(out);
  object.number("id", view.id);
  object.number("node", at.node.raw());
  object.number("shard", at.shard);
  object.text("mode", view.broken ? "broken" : view.leads ? "leader" : "follower");
  object.number("epoch", view.epoch);
  object.number("applied", view.applied);
  object.number("dirty_bytes", view.dirty_bytes);
}

void append_metadata(std::string& out, const Shard::Rooms& r) {
  JsonObject object(out);
  if (!r.store_of_metadata) return;
  const raft::Raft& raft = r.store_of_metadata->raft();
  object.number("leader", raft.leader() ? raft.leader()->raw() : 0);
  std::string& voters = object.member("voters");
  voters += '[';
  for (const NodeId voter : raft.configuration().voters) {
    append_comma(voters);
    voters += std::to_string(voter.raw());
  }
  voters += ']';
  object.number("term", raft.term().raw());
  object.number("committed", raft.commit().raw());
}

}  // namespace

ShardView view_of(const Shard::Rooms& r) {
  ShardView view;
  if (r.ingress) view.requests = r.ingress->requests();
  if (r.invoker) view.running = r.invoker->in_flight(), view.queued = r.invoker->queued();
  for (const auto& [stream, wal] : r.wals) {
    view.log_disk_bytes += wal->disk_bytes();
    view.log_live_bytes += wal->live_bytes();
  }
  if (!r.replicas) return view;
  for (const auto& [id, replica] : r.replicas->all()) {
    if (replica->partition() == nullptr) continue;
    const processor::Partition& partition = *replica->partition();
    view.partitions.push_back({.id = id.raw(),
                               .epoch = partition.epoch().raw(),
                               .applied = partition.applied().raw(),
                               .dirty_bytes = partition.dirt().dirty_bytes,
                               .leads = partition.leads(),
                               .broken = partition.broken().has_value()});
  }
  return view;
}

void serve_view(Shard::Rooms& r) {
  r.rpc.serve(Verb::view,
              [&r](std::string_view) -> Result<std::string> { return wire::encode(view_of(r)); });
}

ShardViews views_of(Shard::Rooms& r, const std::vector<io::ShardAddress>& shards) {
  const io::ShardAddress self = r.world.peers.self();
  const Instant deadline = r.world.clock.steady() + view_patience;
  ShardViews views;
  io::Group asking(r.world.fibers);
  for (const io::ShardAddress& at : shards) {
    if (at == self) {
      views[at] = view_of(r);
      continue;
    }
    asking.start("cluster.view", [&r, &views, at, deadline] {
      const Result<std::string> bytes = r.rpc.ask(at, Verb::view, {}, deadline);
      if (!bytes) return;
      if (Result<ShardView> view = wire::decode<ShardView>(*bytes)) views[at] = *std::move(view);
    });
  }
  asking.join();
  return views;
}

Result<std::string> cluster_text(Shard::Rooms& r) {
  if (!r.pulse || !r.state) return fail(Code::retry_later, "this node is not in a cluster yet");
  const control::Nodes nodes = r.state->nodes();
  std::vector<io::ShardAddress> shards;
  for (const control::NodeEntry& node : nodes.nodes) {
    const bool away = node.id != r.layout.node && !r.state->usable().is(node.id);
    if (node.state == control::NodeState::gone || away) continue;
    for (std::uint32_t shard = 0; shard < node.shards; ++shard) shards.push_back({node.id, shard});
  }
  std::map<std::pair<std::uint64_t, io::ShardAddress>, PartitionView> replicas;
  for (const auto& [at, view] : views_of(r, shards)) {
    for (const PartitionView& each : view.partitions) replicas[{each.id, at}] = each;
  }
  std::string out;
  {
    JsonObject cluster(out);
    cluster.text("cluster", r.options.cluster_name);
    cluster.text("fingerprint", hexadecimal(r.layout.fingerprint));
    cluster.member("nodes") += '[';
    for (const control::NodeEntry& node : nodes.nodes) {
      if (node.state == control::NodeState::gone) continue;
      append_comma(out);
      append_node(out, r, node);
    }
    out += ']';
    cluster.member("partitions") += '[';
    for (const auto& [place, replica] : replicas) {
      append_comma(out);
      append_replica(out, place.second, replica);
    }
    out += ']';
    append_metadata(cluster.member("metadata"), r);
  }
  return out + "\n";
}

}  // namespace perdure::node
