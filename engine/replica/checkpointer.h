// engine/replica/checkpointer.h
//
// Lays the partitions of a shard down when they are due, copies what was laid down, and
// lets the log go up to where two copies make it unneeded.
//
//     due? (tables/checkpoint.h) ─► Partition::checkpoint ─► snapshot ─► Log::trim
//
// It is told when rows have gathered (look()); besides it wakes when the oldest of them
// come of age.  With nothing dirty nothing runs, unless the log has no room left: then
// copies are taken until nothing more of it may go; or unless somebody asks for one.
// A partition that has become idle gets one more snapshot, which frees its log and the rows
// that only its older snapshot has kept.
//
// After a large range was erased, a snapshot needs a long compaction first. The partitions take
// turns at it, and go on with checkpoints but without snapshots, so that their dirty rows do not
// fill the memory.
//
// Tables that take no checkpoint, time after time, will not by themselves: their database
// may have stopped for good.  Then give_up says so, once; a new process opens it anew, and
// the log has what is missing.  A full disk is no such case: it may be freed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "engine/io/fibers.h"
#include "engine/io/world.h"
#include "engine/processor/partition.h"
#include "engine/tables/checkpoint.h"
#include "engine/tables/snapshots.h"

namespace perdure::replica {

class Checkpointer {
 public:
  struct Subject {
    processor::Partition& partition;
    io::Family& family;
    tables::Snapshots& snapshots;
    std::function<Result<void>(Lsn)> trim;  // up to there the log is not needed; parks
  };

  static constexpr std::uint32_t failures_max = 4;  // in a row, of one partition
  using GiveUp = std::function<void(const Error& why)>;
  using LogIsFull = std::function<bool()>;  // some log of this shard; look() when it becomes so

  Checkpointer(io::World& world, tables::CheckpointOptions options, GiveUp give_up,
               LogIsFull log_is_full, Duration pause = std::chrono::milliseconds(200))
      : world_(world),
        options_(options),
        give_up_(std::move(give_up)),
        log_is_full_(std::move(log_is_full)),
        pause_(pause),
        looked_(world.fibers),
        ran_(world.fibers),
        fibers_(world.fibers) {}

  void add(Subject subject);
  void remove(PartitionId partition);  // parks until no checkpoint of it runs
  void start();
  void look() { looked_.notify_all(); }  // something was applied
  void ask(PartitionId partition);       // for one more copy of it, soon

  enum class Pressure : std::uint8_t {
    none,
    trim,     // Snapshots are taken until the log can be trimmed to its end.
    reclaim,  // The tables are compacted too, one partition at a time.
  };
  void set_pressure(Pressure pressure);  // of the disk
  // Parks.  Lays down what is dirty, so that the next start has little to replay.
  void finish();
  void stop() { fibers_.stop(); }
  std::uint64_t failed_checkpoints() const { return failed_checkpoints_; }  // so far

  struct LastSnapshot {
    Instant since;               // when it was taken, or else when the partition was added
    std::optional<WallTime> at;  // absent until one is taken
  };
  const LastSnapshot* last_snapshot(PartitionId partition) const;  // null unless it was added

 private:
  void run();
  void update_admission(const std::vector<tables::Dirt>& all);
  void start_due();
  void run_one(PartitionId partition, tables::Why why);
  std::vector<tables::Dirt> dirt() const;
  void rest(PartitionId partition, Duration pause);  // parks
  Result<void> checkpoint(const Subject& subject);
  Result<void> reclaim(const Subject& subject, Lsn applied);
  bool defers_snapshot(const Subject& subject);
  void start_preparation(PartitionId partition);
  void failed(PartitionId partition, const Error& why);
  Instant next_age() const;
  Instant idle_snapshot_due(const Subject& subject) const;  // never, unless it frees something

  io::World& world_;
  const tables::CheckpointOptions options_;
  std::map<PartitionId, Subject> subjects_;
  const GiveUp give_up_;
  const LogIsFull log_is_full_;
  const Duration pause_;                           // between two decisions
  std::set<PartitionId> running_, resting_;        // after an error, or one for a full log
  std::set<PartitionId> asked_;                    // for a copy
  std::map<PartitionId, std::uint32_t> failures_;  // since the last that was done
  std::map<PartitionId, LastSnapshot> last_snapshots_;
  std::set<PartitionId> unprepared_, prepared_;  // before and after io::Family::prepare_export()
  std::optional<PartitionId> preparing_;
  std::uint64_t failed_checkpoints_ = 0;
  Pressure pressure_ = Pressure::none;
  io::Event looked_, ran_;
  io::Group fibers_;
};

}  // namespace perdure::replica
