#include "engine/cluster/removal.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/probe.h"

namespace perdure::cluster {
namespace {

constexpr std::size_t disks_least = 2;  // that must hold the effects of every trimmed record

}  // namespace

bool removes_live_replica(const PlanLine& before, const PlanLine& after,
                          const membership::Nodes& nodes) {
  CHECK(before.partition == after.partition);
  return std::ranges::any_of(before.replicas, [&](NodeId node) {
    const membership::NodeEntry* const entry = nodes.find(node);
    const bool is_gone = entry == nullptr || entry->state == membership::NodeState::gone;
    return !is_gone && std::ranges::find(after.replicas, node) == after.replicas.end();
  });
}

Lsn checkpoint_needed(const ReplicaProgress& leader, const Reports& staying,
                      const Reports& leaving) {
  // A leader does not know how far its predecessors trimmed. They trimmed only records that they
  // had, and that a replica has checkpointed.
  Lsn highest_checkpoint;
  for (const Reports* const reports : {&staying, &leaving}) {
    for (const std::optional<ReplicaProgress>& replica : *reports) {
      highest_checkpoint =
          std::max(highest_checkpoint, replica ? replica->laid_down : leader.inherited);
    }
  }
  const Lsn by_predecessors = std::min(leader.inherited, highest_checkpoint);
  PROBE_IF(std::ranges::any_of(staying,
                               [&](const auto& replica) {
                                 return replica &&
                                        replica->laid_down >= std::max(leader.trimmed, Lsn(1)) &&
                                        replica->laid_down < by_predecessors;
                               }),
           "cluster.replica_behind_earlier_trim");
  // Once the leader has a checkpoint, the others need one even if nothing is trimmed yet: a trim
  // may be under way that did not wait for empty replicas.
  return std::max({leader.trimmed, by_predecessors, std::min(leader.laid_down, Lsn(1))});
}

bool has_fallback(const Reports& staying, Lsn needed) {
  return std::ranges::any_of(staying, [needed](const auto& replica) {
    return replica && replica->fallback.value_or(needed) >= needed;
  });
}

bool may_remove_replicas(const ReplicaProgress& leader, const Reports& staying,
                         const Reports& leaving, std::size_t copies) {
  CHECK(!staying.empty());
  const Lsn least = checkpoint_needed(leader, staying, leaving);
  CHECK(least >= leader.trimmed);
  const auto have_it = std::ranges::count_if(
      staying, [least](const auto& replica) { return replica && replica->laid_down >= least; });
  return std::cmp_greater_equal(have_it, std::min(std::max(disks_least, copies), staying.size())) &&
         has_fallback(staying, least);
}

Result<void> check_drained(NodeId node, const membership::Nodes& nodes, const Plan& plan,
                           const std::vector<log::Chain>& chains) {
  const std::string name = "node " + std::to_string(node.raw());
  for (const PlanLine& line : plan.lines) {
    if (std::ranges::find(line.replicas, node) == line.replicas.end()) continue;
    return fail(Code::conflict,
                name + " still has a replica of partition " + std::to_string(line.partition.raw()));
  }
  const auto is_on = [node](const log::Loglet& loglet) {
    return std::ranges::find(loglet.nodeset, node, &log::Member::node) != loglet.nodeset.end();
  };
  // Those who went before it may have had all other copies.
  const auto may_be_last_of = [&](const log::Loglet& loglet) {
    const auto gone = std::ranges::count_if(loglet.nodeset, [&](const log::Member& member) {
      const membership::NodeEntry* const entry = nodes.find(member.node);
      return member.node != node && entry && entry->state == membership::NodeState::gone;
    });
    return is_on(loglet) && std::cmp_less_equal(loglet.replication.copies, 1 + gone);
  };
  const auto partition_of = [](const log::Loglet& loglet) {
    return std::to_string(log::partition_of(loglet.id).raw());
  };
  for (const log::Chain& chain : chains) {
    if (chain.loglets.empty()) continue;
    const log::Loglet& open = chain.loglets.back();
    if (chain.sealed_tail == Lsn(0) && is_on(open)) {
      PROBE("cluster.removal_refused_for_open_loglet");
      return fail(Code::conflict,
                  "the log of partition " + partition_of(open) + " is still written to " + name);
    }
    const auto last_copy = std::ranges::find_if(chain.loglets, may_be_last_of);
    if (last_copy == chain.loglets.end()) continue;
    return fail(Code::conflict, name + " may have the only copy of some records of partition " +
                                    partition_of(*last_copy) +
                                    "; retry after they have been trimmed");
  }
  return {};
}

}  // namespace perdure::cluster
