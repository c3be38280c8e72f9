#include "engine/cluster/plan.h"

#include <algorithm>
#include <functional>
#include <iterator>

namespace perdure::cluster {

Plan doable(const Plan& before, Plan next, const CaughtUp& caught_up) {
  for (PlanLine& line : next.lines) {
    const auto found =
        std::ranges::lower_bound(before.lines, line.partition, {}, &PlanLine::partition);
    if (found == before.lines.end() || found->partition != line.partition) continue;
    const PlanLine& old = *found;
    if (!old.leader) continue;
    const bool some_go = !std::ranges::includes(line.replicas, old.replicas);
    const bool other_leads = line.leader && line.leader != old.leader;
    if (!some_go && !other_leads) continue;
    const bool may = line.leader && caught_up(line.partition, *line.leader, *old.leader);
    if (may && !(some_go && other_leads)) continue;
    std::vector<NodeId> all;
    std::ranges::set_union(line.replicas, old.replicas, std::back_inserter(all));
    line.replicas = std::move(all);
    if (!may) line.leader = old.leader;
  }
  return next;
}

std::vector<NodeId> able_to_go_on(const std::vector<Reached>& replicas, std::uint64_t lag_allowed) {
  Lsn applied, laid_down;
  for (const Reached& replica : replicas) {
    applied = std::max(applied, replica.applied);
    laid_down = std::max(laid_down, replica.laid_down);
  }
  std::vector<NodeId> able;
  for (const Reached& replica : replicas) {
    const bool lags = replica.applied.raw() + lag_allowed < applied.raw();
    if (!lags && replica.applied >= laid_down) able.push_back(replica.node);
  }
  return able;
}

Lsn laid_down_elsewhere(std::vector<Lsn> others, std::size_t copies) {
  if (others.empty()) return Lsn();
  std::ranges::sort(others, std::greater());
  const std::size_t all = others.size() + 1;
  const std::size_t too_many = all > copies ? all - copies : 0;
  return others[std::min(too_many, others.size() - 1)];
}

std::string epoch_key(PartitionId partition) { return "epoch/" + std::to_string(partition.raw()); }

}  // namespace perdure::cluster
