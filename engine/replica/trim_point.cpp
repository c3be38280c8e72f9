#include "engine/replica/trim_point.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/probe.h"
#include "engine/cluster/plan.h"

namespace perdure::replica {

bool waits_for_archive(const TrimFacts& facts) {
  // Each change of leader starts the delay anew, and a full disk causes one.
  const Duration delay_max = std::chrono::seconds(facts.is_any_disk_full ? 1 : 10);
  const bool would_fill_a_disk = facts.is_short_of_space && facts.archive_delay > delay_max;
  PROBE_IF(would_fill_a_disk, "replica.trim_leaves_stalled_archive");
  return facts.archived && !facts.log_is_full && !would_fill_a_disk;
}

Lsn safe_trim_point(const TrimFacts& facts) {
  Lsn wanted =
      waits_for_archive(facts) ? std::min(facts.unneeded, *facts.archived) : facts.unneeded;
  const bool has_space = !facts.log_is_full && !facts.is_short_of_space;
  // A snapshot that takes longer to copy than the time between trims would be outdated each time.
  if (has_space) wanted = std::min(wanted, facts.applied_by_present.value_or(wanted));
  if (facts.copies <= 1) return wanted;
  // Replicas that are new or slow fetch a snapshot if a full log leaves them behind.
  const std::size_t replicas = facts.checkpoints.size() + 1;
  const bool is_move_stuck = replicas > facts.copies && replicas < facts.copies + facts.absent;
  const std::size_t staying = facts.log_is_full || is_move_stuck ? replicas : facts.copies;
  Lsn elsewhere = cluster::laid_down_elsewhere(facts.checkpoints, staying);
  const bool waits_for_all = has_space && facts.log_bytes <= kept_for_all_replicas_bytes;
  if (waits_for_all && !facts.checkpoints.empty()) {
    const Lsn slowest = std::ranges::min(facts.checkpoints);
    PROBE_IF(std::max(slowest, facts.in_bucket) < std::min(wanted, elsewhere),
             "replica.trim_waits_for_slowest");
    elsewhere = slowest;
  }
  const Lsn safe = std::min(wanted, std::max(elsewhere, facts.in_bucket));

  const auto behind = static_cast<std::size_t>(
      std::ranges::count_if(facts.checkpoints, [safe](Lsn other) { return other < safe; }));
  CHECK(safe <= facts.unneeded);
  IMPLIES(safe > facts.in_bucket, behind < facts.checkpoints.size());
  IMPLIES(safe > facts.in_bucket, behind + 1 < staying);  // whichever surplus replicas go
  IMPLIES(safe > facts.in_bucket && waits_for_all, behind == 0);
  return safe;
}

bool needs_trim(Lsn safe, Lsn current, const log::Chain& chain) {
  CHECK(!chain.loglets.empty());
  // An earlier trim may have failed to remove an emptied loglet from the chain.
  const bool first_is_empty = chain.loglets.size() > 1 && chain.loglets[1].base <= current.next();
  return safe > current || first_is_empty;
}

Lsn last_on_leaving_nodes(const log::Chain& chain, const membership::Nodes& nodes) {
  CHECK(!chain.loglets.empty());
  const auto leaves = [&nodes](const log::Member& member) {
    const membership::NodeEntry* const entry = nodes.find(member.node);
    return entry != nullptr && (entry->state == membership::NodeState::draining ||
                                entry->state == membership::NodeState::gone);
  };
  const std::vector<log::Loglet>& loglets = chain.loglets;
  for (std::size_t next = loglets.size() - 1; next > 0; --next) {
    if (std::ranges::any_of(loglets[next - 1].nodeset, leaves)) return loglets[next].base.prev();
  }
  return Lsn(0);
}

Lsn last_below_replication(const log::Chain& chain, log::Replication wanted) {
  CHECK(!chain.loglets.empty());
  for (std::size_t next = chain.loglets.size() - 1; next > 0; --next) {
    const log::Loglet& loglet = chain.loglets[next - 1];
    const log::Replication had = loglet.replication;
    const bool is_below =
        had.copies < wanted.copies || had.zones < wanted.zones || had.regions < wanted.regions;
    if (is_below && loglet.base < chain.loglets[next].base) return chain.loglets[next].base.prev();
  }
  return Lsn(0);
}

}  // namespace perdure::replica
