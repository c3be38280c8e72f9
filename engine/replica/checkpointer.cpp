#include "engine/replica/checkpointer.h"

#include <algorithm>

#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/replica/quiet_watch.h"

namespace perdure::replica {
namespace {

constexpr Duration dirty_rows_pause = std::chrono::milliseconds(200);  // while rows are dirty
constexpr Duration pause_after_error = std::chrono::seconds(5);
constexpr Duration pause_while_full = std::chrono::seconds(1);  // of one partition

// Unless as many checkpoints run as may, what stays in memory and in the log is within its limits.
void check_within_limits(const tables::CheckpointOptions& options,
                         const std::vector<tables::Dirt>& all,
                         const std::vector<tables::Due>& due) {
  std::size_t running = 0;
  std::uint64_t most_dirty = 0, log_bytes = 0;
  for (const tables::Dirt& each : all) {
    if (each.running || std::ranges::count(due, each.partition, &tables::Due::partition) > 0) {
      ++running;
    } else if (each.dirty_bytes > 0) {
      most_dirty = std::max(most_dirty, each.dirty_bytes);
      log_bytes += each.log_bytes;
    }
  }
  if (running >= options.running_max) return;
  CHECK(most_dirty <= options.dirty_bytes_max);
  CHECK(log_bytes <= options.log_bytes_max);
}

}  // namespace

void Checkpointer::start() {
  fibers_.start("checkpointer", [this] { run(); });
}

void Checkpointer::add(Subject subject) {
  const PartitionId partition = subject.partition.owner().partition;
  last_snapshots_[partition] = {.since = world_.clock.steady()};
  subjects_.emplace(partition, std::move(subject));
  if (pressure_ == Pressure::reclaim) asked_.insert(partition);
  looked_.notify_all();  // it may be dirty from its replay, and nothing may happen to it again
}

const Checkpointer::LastSnapshot* Checkpointer::last_snapshot(PartitionId partition) const {
  return subjects_.contains(partition) ? &last_snapshots_.at(partition) : nullptr;
}

void Checkpointer::ask(PartitionId partition) {
  if (subjects_.contains(partition)) asked_.insert(partition);
  looked_.notify_all();
}

void Checkpointer::set_pressure(Pressure pressure) {
  if (std::exchange(pressure_, pressure) == pressure) return;
  looked_.notify_all();
  if (pressure != Pressure::reclaim) return;
  for (const auto& [partition, subject] : subjects_) asked_.insert(partition);
}

void Checkpointer::remove(PartitionId partition) {
  subjects_.erase(partition);
  failures_.erase(partition);
  asked_.erase(partition);
  while (running_.contains(partition) || preparing_ == partition) {
    PROBE("replica.closed_during_checkpoint");
    if (!ran_.wait(io::never, io::Heed::deadline_only)) return;
  }
  unprepared_.erase(partition);
  prepared_.erase(partition);
}

// It may be cancelled in the turn in which it is woken for another reason.  Then it must not mark
// partitions as running: their fibers would not start any more, and remove() would wait for them.
void Checkpointer::run() {
  QuietWatch watch(options_);
  while (!fibers_.cancelled()) {
    start_due();
    const std::vector<tables::Dirt> all = dirt();
    bool has_asked = false;
    for (const PartitionId quiet : watch.look(all, world_.clock.steady())) {
      PROBE("replica.quiet_checkpoint");
      has_asked |= asked_.insert(quiet).second;
    }
    // A scan holds rows in memory after their checkpoint, and nothing reports its end.
    const bool refuses_work = !tables::admits_new_work(options_, all);
    const Result<void> waited =
        refuses_work || has_asked ? Result<void>() : looked_.wait(next_age());
    if (!waited && waited.error().code == Code::cancelled) return;
    // What gathers within a moment is looked at once; and what is due may have to rest.
    if (!world_.fibers.sleep_until(world_.clock.steady() + pause_)) return;
  }
}

void Checkpointer::update_admission(const std::vector<tables::Dirt>& all) {
  const bool admits = tables::admits_new_work(options_, all);
  for (const auto& [partition, subject] : subjects_) subject.partition.admit_new_work(admits);
}

void Checkpointer::start_due() {
  std::vector<tables::Dirt> all = dirt();
  update_admission(all);
  for (const PartitionId partition : unprepared_) {
    if (!preparing_ && pressure_ != Pressure::reclaim) start_preparation(partition);
  }
  tables::CheckpointOptions options = options_;
  if (pressure_ == Pressure::reclaim) {
    // The disk's reserve is enough for one compaction per shard.
    if (!running_.empty() || preparing_) return;
    options.running_max = 1;
    std::erase_if(all,
                  [this](const tables::Dirt& each) { return resting_.contains(each.partition); });
  }
  const std::vector<tables::Due> chosen =
      tables::checkpoints_due(options, all, world_.clock.steady());
  check_within_limits(options, all, chosen);
  for (const tables::Due& due : chosen) {
    if (resting_.contains(due.partition) || !running_.insert(due.partition).second) continue;
    world_.trace.event(io::Level::debug, "node.checkpoint.started",
                       {{"partition", due.partition.raw()}, {"why", tables::name_of(due.why)}});
    fibers_.start("checkpoint", [this, due] { run_one(due.partition, due.why); }, io::Stack::large);
  }
}

std::vector<tables::Dirt> Checkpointer::dirt() const {
  const bool full = log_is_full_() || pressure_ != Pressure::none;
  std::vector<tables::Dirt> all;
  for (const auto& [partition, subject] : subjects_) {
    const bool rests = resting_.contains(partition);
    tables::Dirt& dirt = all.emplace_back(subject.partition.dirt());
    const Lsn unneeded = subject.snapshots.trim_point().value_or(Lsn(0));
    dirt.half_done = dirt.half_done && !rests;
    dirt.frees_log = full && !rests && unneeded < subject.partition.applied();
    dirt.asked = !rests && (asked_.contains(partition) ||
                            idle_snapshot_due(subject) <= world_.clock.steady());
  }
  return all;
}

void Checkpointer::rest(PartitionId partition, Duration pause) {
  resting_.insert(partition);
  (void)world_.fibers.sleep_until(world_.clock.steady() + pause);
  resting_.erase(partition);
}

void Checkpointer::run_one(PartitionId partition, tables::Why why) {
  asked_.erase(partition);
  Result<void> done;
  if (const auto found = subjects_.find(partition); found != subjects_.end()) {
    const Subject subject = found->second;  // its entry may go meanwhile; what it names stays
    done = checkpoint(subject);
    // Old snapshots usually go after the next one, for which they may have left no space.
    if (!done && done.error().code == Code::full) subject.snapshots.forget_readers();
  }
  running_.erase(partition);
  ran_.notify_all();
  if (done) {
    failures_.erase(partition);
    if (pressure_ != Pressure::none) looked_.notify_all();  // for the next partition
    if (why == tables::Why::log_full) rest(partition, pause_while_full);
  } else {
    failed(partition, done.error());
    rest(partition, pause_after_error);
  }
  looked_.notify_all();
}

void Checkpointer::failed(PartitionId partition, const Error& why) {
  world_.trace.event(io::Level::warn, "node.checkpoint.failed",
                     {{"partition", partition.raw()}, {"why", why.detail}});
  if (why.code != Code::cancelled) world_.trace.count("snapshots.failed");
  ++failed_checkpoints_;
  const bool may_pass = why.code == Code::full || why.code == Code::retry_later;
  if (may_pass || why.code == Code::cancelled) return;
  if (++failures_[partition] == failures_max) {
    give_up_({Code::failed, "checkpoints of the tables keep failing: " + why.detail});
  }
}

Result<void> Checkpointer::checkpoint(const Subject& subject) {
  const Instant begun = world_.clock.steady();
  TRY(applied, subject.partition.checkpoint());
  update_admission(dirt());  // The polls come before the checkpoints, when memory is fullest.
  if (world_.trace.rarely("node.checkpoint_rests")) {
    TRY_VOID(world_.fibers.sleep_until(world_.clock.steady() + dirty_rows_pause));
  }
  if (defers_snapshot(subject)) return {};
  if (pressure_ == Pressure::reclaim) TRY_VOID(reclaim(subject, applied));
  TRY(snapshot, subject.snapshots.take(subject.family, applied));
  CHECK(subject.partition.laid_down() == applied);  // The tables did not change under the export.
  last_snapshots_[snapshot.partition] = {.since = world_.clock.steady(), .at = world_.clock.wall()};
  world_.trace.took("snapshot", world_.clock.steady() - begun);
  if (log_is_full_()) subject.snapshots.forget_readers();
  const std::optional<Lsn> unneeded = subject.snapshots.trim_point();
  const bool later = world_.trace.rarely("node.trim_later");
  if (unneeded && !later) TRY_VOID(subject.trim(*unneeded));
  world_.trace.event(
      io::Level::debug, "node.checkpoint.done",
      {{"partition", snapshot.partition.raw()}, {"applied", snapshot.applied.raw()}});
  return {};
}

// The first checkpoint after a preparation has its snapshot, even if it has erased a range again.
bool Checkpointer::defers_snapshot(const Subject& subject) {
  const PartitionId partition = subject.partition.owner().partition;
  if (preparing_ == partition) return true;
  if (prepared_.erase(partition) > 0 || pressure_ == Pressure::reclaim) {
    unprepared_.erase(partition);
    return false;
  }
  if (subject.family.is_export_slow() || world_.trace.rarely("node.export_is_slow"))
    unprepared_.insert(partition);
  return unprepared_.contains(partition);
}

// The partition counts as running until the preparation has begun, so that no ingest starts first.
void Checkpointer::start_preparation(PartitionId partition) {
  const auto found = subjects_.find(partition);
  if (found == subjects_.end() || !running_.insert(partition).second) return;
  preparing_ = partition;
  fibers_.start(
      "prepare export",
      [this, partition, &family = found->second.family] {
        PROBE("replica.snapshot_deferred");
        running_.erase(partition);
        (void)family.prepare_export();  // The export meets any lasting error again, and reports it.
        if (world_.trace.rarely("node.preparation_rests"))
          (void)world_.fibers.sleep_until(world_.clock.steady() + 4 * dirty_rows_pause);
        unprepared_.erase(partition);
        prepared_.insert(partition);
        preparing_.reset();
        ran_.notify_all();
        ask(partition);
      },
      io::Stack::large);
}

// Both snapshots link to the files that a compaction has replaced. This function replaces one of
// them, and its caller the other.
Result<void> Checkpointer::reclaim(const Subject& subject, Lsn applied) {
  const Result<bool> compacted = subject.family.reclaim();
  if (!compacted && compacted.error().code != Code::full) return std::unexpected(compacted.error());
  TRY(snapshot, subject.snapshots.take(subject.family, applied));
  if (compacted.value_or(false)) ask(snapshot.partition);
  return {};
}

void Checkpointer::finish() {
  fibers_.stop();
  for (auto& [partition, subject] : subjects_) {
    if (subject.partition.dirt().dirty_bytes == 0 || subject.partition.broken()) continue;
    const Result<Lsn> laid_down = subject.partition.checkpoint();
    if (!laid_down) {
      world_.trace.event(io::Level::warn, "node.checkpoint.failed",
                         {{"partition", partition.raw()}, {"why", laid_down.error().detail}});
    }
  }
}

// Never, when nothing is dirty and no snapshot would free anything: then look() will tell.
Instant Checkpointer::next_age() const {
  Instant next = io::never;
  for (const auto& [partition, subject] : subjects_) {
    const tables::Dirt dirt = subject.partition.dirt();
    if (dirt.running) continue;
    next = std::min(next, dirt.dirty_bytes > 0 ? dirt.dirty_since + options_.age_max
                                               : idle_snapshot_due(subject));
    if (dirt.dirty_bytes > 0)
      next = std::min(next, world_.clock.steady() + QuietWatch::look_period);
  }
  return next;
}

Instant Checkpointer::idle_snapshot_due(const Subject& subject) const {
  const processor::Partition& partition = subject.partition;
  const tables::Snapshots& snapshots = subject.snapshots;
  const bool frees = snapshots.trim_point().value_or(Lsn(0)) < partition.applied() ||
                     snapshots.has_leftovers() ||
                     snapshots.kept().size() > tables::Snapshots::kept_max;
  if (!frees || partition.broken() || partition.dirt().dirty_bytes > 0) return io::never;
  return last_snapshots_.at(partition.owner().partition).since + options_.age_max;
}

}  // namespace perdure::replica
