#include "engine/cluster/redundancy.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/cluster/removal.h"

namespace perdure::cluster {
namespace {

using membership::NodeEntry;
using membership::NodeRole;
using membership::NodeState;

constexpr std::size_t voters_to_lose_one = 3;

std::string partition_name(const PartitionCopies& copies) {
  return "partition " + std::to_string(copies.placement.partition.raw());
}

bool are_all_held(const std::vector<log::Digest>& digests, Offset first, Offset last) {
  std::vector<IntervalSet::Interval> held;
  for (const log::Digest& digest : digests)
    held.insert(held.end(), digest.held.intervals().begin(), digest.held.intervals().end());
  std::ranges::sort(held, {}, &IntervalSet::Interval::first);
  std::uint64_t next = first.raw();
  for (const IntervalSet::Interval& interval : held) {
    if (interval.first <= next) next = std::max(next, interval.last + 1);
  }
  return next > last.raw();
}

// The end of an open loglet is unknown, so only an f-majority is sure to have all of it.
bool others_have_loglet(NodeId node, const PartitionCopies& copies, std::size_t index) {
  const log::Loglet& loglet = copies.chain.loglets[index];
  if (std::ranges::count(loglet.nodeset, node, &log::Member::node) == 0) return true;
  std::vector<log::Digest> others;
  if (const auto found = copies.digests.find(loglet.id); found != copies.digests.end())
    others = found->second;
  std::erase_if(others, [node](const log::Digest& digest) { return digest.node == node; });
  const Lsn tail = log::tail_of(copies.chain, index);
  if (tail == Lsn(0)) {
    log::Nodes responded;
    for (const log::Digest& digest : others) responded.push_back(digest.node);
    return log::is_f_majority(loglet.nodeset, loglet.replication, responded);
  }
  const Lsn first = std::max(loglet.base, trim_point_of(copies).next());
  return first >= tail ||
         are_all_held(others, Offset(1) + (first - loglet.base), Offset(0) + (tail - loglet.base));
}

// A new replica may be unable to read such a loglet after the next loss, until it is trimmed.
std::optional<std::size_t> last_loglet_on_removed_node(const log::Chain& chain,
                                                       const membership::Nodes& nodes) {
  const auto was_removed = [&nodes](const log::Member& m) { return nodes.was_removed(m.node); };
  for (std::size_t index = chain.loglets.size(); index-- > 0;) {
    if (std::ranges::any_of(chain.loglets[index].nodeset, was_removed)) return index;
  }
  return std::nullopt;
}

// Records keep the replication of their loglet when an operator raises it.
std::optional<std::size_t> last_loglet_with_one_copy(const log::Chain& chain) {
  for (std::size_t index = chain.loglets.size(); index-- > 0;) {
    const log::Loglet& loglet = chain.loglets[index];
    if (loglet.replication.copies < 2 && log::tail_of(chain, index) != loglet.base) return index;
  }
  return std::nullopt;
}

const ReplicaProgress* progress_of_leader(const PartitionCopies& copies) {
  const auto leader = copies.replicas.find(copies.placement.leader.value_or(NodeId(0)));
  return leader != copies.replicas.end() && leader->second.leads ? &leader->second : nullptr;
}

Reports reports_of(const PartitionCopies& copies) {
  Reports reports;
  for (const auto& [node, progress] : copies.replicas) reports.emplace_back(progress);
  return reports;
}

std::optional<Risk> risk_of_partition(const RedundancyFacts& facts, const PartitionCopies& copies) {
  const PlanLine& placement = copies.placement;
  const auto is_down = [&facts](NodeId node) {
    return !facts.nodes.was_removed(node) && !facts.usable.contains(node);
  };
  const auto risk = [&](const std::string& why) {
    Risk::Kind kind = Risk::Kind::restoring;
    if (std::ranges::any_of(placement.replicas, is_down)) kind = Risk::Kind::node_down;
    return Risk{.kind = kind, .why = partition_name(copies) + " " + why};
  };
  // A removed replica holds back trims, or stays the leader, for as long as the placement lists it.
  const auto was_removed = [&facts](NodeId node) { return facts.nodes.was_removed(node); };
  const std::string unless_unfrozen =
      placement.frozen && std::ranges::any_of(placement.replicas, was_removed)
          ? ", and lists a removed node while it is frozen"
          : "";
  const ReplicaProgress* const leader = progress_of_leader(copies);
  if (leader == nullptr) return risk("has no leader" + unless_unfrozen);
  const Lsn needed = checkpoint_needed(*leader, reports_of(copies), {});
  const auto complete = std::ranges::count_if(
      copies.replicas, [needed](const auto& each) { return each.second.laid_down >= needed; });
  if (std::cmp_less(complete, facts.replication.copies)) {
    return risk("has " + std::to_string(complete) + " of " +
                std::to_string(facts.replication.copies) + " complete replicas" +
                (placement.frozen ? ", and gets no other while it is frozen" : ""));
  }
  if (last_loglet_on_removed_node(copies.chain, facts.nodes))
    return risk("still has log records that were stored on a removed node" + unless_unfrozen);
  if (last_loglet_with_one_copy(copies.chain))
    return risk("still has log records with only one copy" + unless_unfrozen);
  return std::nullopt;
}

void add_risks_of_nodes(const RedundancyFacts& facts, std::vector<Risk>& risks) {
  std::vector<NodeId> metadata_nodes;
  bool is_any_down = false;
  for (const NodeEntry& node : facts.nodes.nodes) {
    if (node.state == NodeState::gone || node.is_stateless()) continue;
    if (node.has(NodeRole::metadata)) metadata_nodes.push_back(node.id);
    if (facts.usable.contains(node.id)) continue;
    is_any_down = true;
    risks.push_back({Risk::Kind::node_down, "node " + node.name + " is down, sick or stopping"});
  }
  if (metadata_nodes.size() < voters_to_lose_one)
    risks.push_back({Risk::Kind::configuration, "fewer than three nodes have the metadata role"});
  if (!facts.voters) {
    risks.push_back({Risk::Kind::configuration,
                     "this node does not know the voters; ask a node with the metadata role"});
  } else if (!std::ranges::is_permutation(*facts.voters, metadata_nodes)) {
    risks.push_back({is_any_down ? Risk::Kind::node_down : Risk::Kind::restoring,
                     "the metadata group is still changing its voters"});
  }
}

// A node with data that is down is a risk of its own, so it still counts here.
void add_risk_of_ingress(const RedundancyFacts& facts, std::vector<Risk>& risks) {
  std::vector<std::string> names;
  for (const NodeEntry& node : facts.nodes.nodes) {
    if (node.state == NodeState::gone || !node.has(NodeRole::ingress)) continue;
    if (!node.is_stateless() || facts.usable.contains(node.id)) names.push_back(node.name);
  }
  if (names.size() != 1) return;
  risks.push_back(
      {Risk::Kind::no_spare,
       "only node " + names.front() + " accepts calls; start another with the ingress role"});
}

}  // namespace

Lsn trim_point_of(const PartitionCopies& copies) {
  const log::Chain& chain = copies.chain;
  if (chain.loglets.empty()) return chain.trim_point;
  Lsn point = std::max(chain.trim_point, chain.loglets.front().base.prev());
  for (const log::Loglet& loglet : chain.loglets) {
    const auto digests = copies.digests.find(loglet.id);
    if (digests == copies.digests.end()) continue;
    for (const log::Digest& digest : digests->second) {
      if (digest.trim_point > Offset(0))
        point = std::max(point, log::lsn_of(loglet, digest.trim_point));
    }
  }
  return point;
}

Result<void> check_dispensable(NodeId node, const PartitionCopies& copies) {
  CHECK(node != NodeId(0));
  for (std::size_t index = 0; index < copies.chain.loglets.size(); ++index) {
    if (!others_have_loglet(node, copies, index))
      return fail(Code::conflict, "the last copy of log records of " + partition_name(copies));
  }
  const Lsn trimmed = trim_point_of(copies);
  const auto stands_in = [&](const auto& replica) {
    return replica.first != node && replica.second.laid_down >= trimmed;
  };
  if (trimmed > Lsn(0) && std::ranges::count(copies.placement.replicas, node) > 0 &&
      std::ranges::none_of(copies.replicas, stands_in))
    return fail(Code::conflict, "the last copy of the tables of " + partition_name(copies));
  return {};
}

Result<void> check_vote_dispensable(NodeId node, const std::vector<NodeId>& voters,
                                    const std::set<NodeId>& present) {
  if (std::ranges::count(voters, node) == 0) return {};
  const auto remains = [&](NodeId voter) { return voter != node && present.contains(voter); };
  if (2 * std::ranges::count_if(voters, remains) > std::ssize(voters)) return {};
  return fail(Code::conflict, "a vote without which the metadata group has no majority");
}

std::string why_no_spare(const membership::Nodes& nodes, log::Replication replication) {
  std::vector<log::Member> servers;
  log::Nodes all;
  for (const NodeEntry& node : nodes.nodes) {
    if (node.state != NodeState::active || !node.has(NodeRole::log)) continue;
    servers.push_back({.node = node.id, .zone = node.zone, .region = node.region});
    all.push_back(node.id);
  }
  std::string needed;
  for (const NodeId node : all) {
    log::Nodes others = all;
    std::erase(others, node);
    if (!log::is_write_quorum(servers, replication, others))
      needed += (needed.empty() ? "" : " or ") + nodes.find(node)->name;
  }
  if (replication.copies < 2 || needed.empty()) return {};
  return "replication " + log::to_text(replication) +
         " leaves no node to spare: a write waits for "
         "all of its copies, so writes stop without node " +
         needed +
         "; add a node with the log role, or run 'perdure cluster reconfigure' with a lower "
         "--replication";
}

std::vector<Risk> risks_of_next_loss(const RedundancyFacts& facts) {
  if (facts.replication.copies < 2) return {{Risk::Kind::configuration, "the replication is 1"}};
  std::vector<Risk> risks;
  add_risks_of_nodes(facts, risks);
  if (std::string why = why_no_spare(facts.nodes, facts.replication); !why.empty())
    risks.push_back({Risk::Kind::no_spare, std::move(why)});
  add_risk_of_ingress(facts, risks);
  if (facts.has_full_disks) risks.push_back({Risk::Kind::node_down, "a node's disk is full"});
  for (const NodeId node : facts.unresponsive) {
    CHECK(facts.usable.contains(node));
    risks.push_back(
        {Risk::Kind::restoring, "node " + facts.nodes.find(node)->name + " has not responded"});
  }
  if (facts.partitions.empty())
    risks.push_back({Risk::Kind::restoring, "the partitions have no placement yet"});
  for (const PartitionCopies& copies : facts.partitions) {
    if (std::optional<Risk> risk = risk_of_partition(facts, copies))
      risks.push_back(*std::move(risk));
    if (copies.placement.frozen) {
      risks.push_back({Risk::Kind::configuration,
                       partition_name(copies) + " is frozen, so it would not fail over"});
    }
  }
  return risks;
}

Lsn checkpoint_for_redundancy(const PartitionCopies& copies, const membership::Nodes& nodes) {
  const ReplicaProgress* const leader = progress_of_leader(copies);
  if (leader == nullptr) return Lsn(0);
  const Lsn needed = checkpoint_needed(*leader, reports_of(copies), {});
  const std::optional<std::size_t> index = std::max(
      last_loglet_on_removed_node(copies.chain, nodes), last_loglet_with_one_copy(copies.chain));
  const Lsn tail = index ? log::tail_of(copies.chain, *index) : Lsn(0);
  return tail == Lsn(0) ? needed : std::max(needed, tail.prev());
}

}  // namespace perdure::cluster
