// How a leading Replica trims its log.  trim_point.h decides how far.
#include <algorithm>
#include <utility>

#include "engine/cluster/progress.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/replica/replica.h"
#include "engine/replica/replicas.h"
#include "engine/replica/trim_point.h"
#include "engine/wire/features.h"

namespace perdure::replica {
namespace {

constexpr Duration progress_patience = std::chrono::seconds(2);
constexpr Duration trim_pause = std::chrono::minutes(1);  // or less, if checkpoints are closer

}  // namespace

Result<void> Replica::trim(Lsn last) {
  if (!log() || !partition_->leads()) return {};
  CHECK(last <= partition_->applied());
  TrimFacts facts{.unneeded = last};
  add_progress_of_others(facts);
  // Those requests park, so the rest is read afterwards.
  const std::shared_ptr<log::Log> log = this->log();
  if (!log) return {};
  facts.copies = needs_.state.replication().copies;
  facts.log_bytes = needs_.loglets_of(id_).wal().live_bytes();
  facts.is_short_of_space = needs_.state.is_log_short_of_space();
  const cluster::DiskSpace& disk = needs_.state.disk();
  facts.log_is_full = needs_.loglets_of(id_).wal().is_full() ||
                      (disk.is_full() && facts.log_bytes > disk.floor_bytes);
  // Backups begin only once every node supports them, which an absent node may put off for ever.
  if (needs_.archive != nullptr && needs_.state.nodes().features >= wire::release_3) {
    const auto limits = needs_.archive->trim_limits(id_, facts.log_bytes);
    facts.archived = limits.archived;
    facts.in_bucket = limits.snapshot;
    facts.is_any_disk_full = needs_.state.has_full_disks();
    if (!needs_.state.is_alone()) facts.archive_delay = limits.delay;
  }
  const Lsn safe = safe_trim_point(facts);
  if (!needs_trim(safe, log->trim_point(), log->chain())) return {};
  CHECK(safe <= last);
  IMPLIES(waits_for_archive(facts), safe <= *facts.archived);
  IMPLIES(facts.copies > 1 && safe > facts.in_bucket,
          std::ranges::any_of(facts.checkpoints, [safe](Lsn other) { return other >= safe; }));
  return log->trim(safe);
}

void Replica::add_progress_of_others(TrimFacts& facts) {
  const cluster::PlanLine* const line = needs_.state.line_of(id_);
  std::vector<NodeId> others = line == nullptr ? std::vector<NodeId>() : line->replicas;
  std::erase(others, needs_.layout.node);
  for (const NodeId node : others) {
    const auto to = needs_.state.shard_of(node, id_);
    if (!to) continue;
    const auto there = cluster::ask_progress(needs_.rpc, *to, id_,
                                             needs_.world.clock.steady() + progress_patience);
    if (there) facts.checkpoints.push_back(there->laid_down);
    if (needs_.state.is_usable(node)) {
      const Lsn applied = there ? there->applied : Lsn(0);
      facts.applied_by_present = std::min(applied, facts.applied_by_present.value_or(applied));
    } else {
      ++facts.absent;
    }
  }
  facts.checkpoints.resize(others.size());  // A replica that did not answer may be one that stays.
}

void Replica::checkpoint_soon() const {
  needs_.world.trace.event(io::Level::debug, "node.checkpoint.requested",
                           {{"partition", id_.raw()}});
  needs_.checkpointer.ask(id_);
}

Lsn Replica::kept_by_who_leaves() const {
  const log::Chain& chain = standing_->log->chain();
  return std::max(last_on_leaving_nodes(chain, needs_.state.nodes()),
                  last_below_replication(chain, needs_.state.replication()));
}

// Where the log has one copy, a node can be removed only when its records are trimmed.  That takes
// checkpoints, which a partition in which nothing happens does not take by itself.
// A higher replication likewise protects all data only once the earlier records are trimmed.
void Replica::trim_for_who_leaves() {
  io::Fibers& fibers = needs_.world.fibers;
  const Duration pause = std::min(needs_.options.checkpoint_every, trim_pause);
  while (true) {
    const Result<void> requested = trim_requested_.wait(fibers.now() + pause);
    if (!requested && requested.error().code == Code::cancelled) return;
    const Lsn kept = kept_by_who_leaves();
    if (kept == Lsn(0)) return;
    const Lsn unneeded = standing_->snapshots.trim_point().value_or(Lsn(0));
    if (unneeded < kept) {
      needs_.checkpointer.ask(id_);  // which trims, too
    } else if (const Result<void> trimmed = trim(unneeded); !trimmed) {
      needs_.world.trace.event(io::Level::info, "node.replica.not_trimmed",
                               {{"partition", id_.raw()}, {"why", trimmed.error().detail}});
    }
  }
}

}  // namespace perdure::replica
