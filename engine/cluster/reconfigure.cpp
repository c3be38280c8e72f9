#include "engine/cluster/reconfigure.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/number.h"

namespace perdure::cluster {
namespace {

Result<NodeId> replica_of(const PlanLine& line, std::string_view text) {
  const std::optional<std::uint64_t> id = number_in(text);
  if (!id) return fail(Code::invalid, "'" + std::string(text) + "' is not a node ID");
  if (std::ranges::find(line.replicas, NodeId(*id)) == line.replicas.end()) {
    return fail(Code::conflict, "node " + std::to_string(*id) + " has no replica of partition " +
                                    std::to_string(line.partition.raw()));
  }
  return NodeId(*id);
}

Result<void> change(PlanLine& line, std::string_view word, std::string_view node) {
  if (!node.empty() && (word == "freeze" || word == "unfreeze" || word == "unpin")) {
    return fail(Code::invalid, "unexpected '" + std::string(node) + "' after " + std::string(word));
  }
  if (word == "freeze" || word == "unfreeze") {
    line.frozen = word == "freeze";
  } else if (word == "unpin") {
    line.pinned.reset();
  } else if (word == "pin") {
    TRY(pinned, replica_of(line, node));
    line.pinned = pinned;
  } else if (word == "leader") {
    TRY(leader, replica_of(line, node));
    if (line.pinned && line.pinned != leader) {
      return fail(Code::conflict, "node " + std::to_string(line.pinned->raw()) +
                                      " is pinned as the partition's leader; use --unpin first");
    }
    line.leader = leader;
  } else {
    return fail(Code::not_found, "unknown partition operation '" + std::string(word) +
                                     "'; expected leader/N, pin/N, unpin, freeze or unfreeze");
  }
  return {};
}

}  // namespace

Result<Plan> replanned(Plan plan, PartitionId partition, std::string_view words) {
  const auto line = std::ranges::lower_bound(plan.lines, partition, {}, &PlanLine::partition);
  if (line == plan.lines.end() || line->partition != partition) {
    return fail(Code::not_found, "the cluster has no partition " + std::to_string(partition.raw()));
  }
  const std::size_t slash = words.find('/');
  TRY_VOID(change(*line, words.substr(0, slash),
                  slash == words.npos ? std::string_view() : words.substr(slash + 1)));
  return plan;
}

Result<void> check_enough(const membership::Nodes& nodes, const log::Replication& replication) {
  const auto check = [&](membership::NodeRole role, std::string_view what) -> Result<void> {
    std::vector<log::Member> members;
    for (const membership::NodeEntry& node : nodes.nodes) {
      if (node.state != membership::NodeState::active || !node.has(role)) continue;
      members.push_back({.node = node.id, .zone = node.zone, .region = node.region});
    }
    if (log::check_nodeset(members, replication)) return {};
    return fail(Code::conflict, "too few active nodes with the " + std::string(what) +
                                    " role for replication " + log::to_text(replication) +
                                    "; add nodes or lower the replication");
  };
  TRY_VOID(check(membership::NodeRole::log, "log"));
  return check(membership::NodeRole::worker, "worker");
}

Result<ClusterConfig> with_replication(ClusterConfig config, std::string_view text,
                                       const membership::Nodes& nodes) {
  TRY(replication, log::parse_replication(text));
  TRY_VOID(check_enough(nodes, replication));
  config.replication = replication;
  return config;
}

}  // namespace perdure::cluster
