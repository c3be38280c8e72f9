// engine/replica/replica.h
//
// One partition on this shard, and its journey: it follows or leads, as the plan says.
//
//                    plan: not ours          plan: somebody else leads
//     (nothing) ◄────────────────── made ───────────────────────────► follows
//                                    │ ▲                                 │
//                    plan: we lead   │ │  the log ended, or the plan     │ plan: we lead
//                                    ▼ │  says that somebody else leads  │
//                                   leads ◄──────────────────────────────┘
//
//     to lead       mint an epoch (compare-and-set), open the log: seal, find the tail, extend,
//                   replay, announce; anew when more features are in use than it announced
//     to follow     read what others write, apply it; with tables that begin after the trim
//                   point fetch a snapshot first (snapshot_fetch.h)
//     the log       renewed when its nodes cannot be written to, or when better ones are
//                   there for a while; copies that were lost with a disk are made again;
//                   trimmed, even if nothing happens, while nodes that leave have some of it
//     broken        made anew from what is on disk; by rot: from what of it can be read whole
//
// Two nodes may think that they lead: whoever extends the chain last is right, and the other
// learns it from its log, which ends.
//
// This class does the I/O, in replica.cpp, leading.cpp and trimming.cpp.  The decisions are in
// lifecycle.h, log_renewal.h, table_recovery.h and trim_point.h.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "engine/io/fibers.h"
#include "engine/io/tables.h"
#include "engine/log/log.h"
#include "engine/log/nodeset.h"
#include "engine/processor/partition.h"
#include "engine/replica/lifecycle.h"
#include "engine/tables/snapshots.h"
#include "engine/tables/store.h"

namespace perdure::replica {

struct TrimFacts;

struct ReplicaNeeds;  // replicas.h

class Replica {
 public:
  Replica(const ReplicaNeeds& needs, PartitionId id);
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  void start();
  void rest();  // parks: follows and leads no more; what it stands on stays
  void stop();  // parks: and that goes too
  void look();  // the plan, the nodes or who is alive changed
  // Parks until it leads or follows, or could not.  Error: why, of the last try.
  Result<void> wait_settled();
  bool has_lost_tables() const { return has_lost_tables_; }  // That is why its last try failed.
  // It leads, but has been unable to move its log to a new loglet for seconds.
  bool is_stalled() const;

  PartitionId id() const { return id_; }
  // Absent while it is being made.
  const processor::Partition* partition() const { return partition_; }
  // While it leads; kept by who parks meanwhile.
  std::shared_ptr<log::Log> log() const { return standing_ ? standing_->log : nullptr; }
  tables::Snapshots* snapshots() const { return standing_ ? &standing_->snapshots : nullptr; }
  // Null while the tables are closed. Closing them waits until the caller lets go of the result.
  std::shared_ptr<io::Family> family() const {
    return standing_ ? std::shared_ptr<io::Family>(standing_, standing_->family.get()) : nullptr;
  }
  std::shared_ptr<tables::Snapshots> use_snapshots() const {  // likewise
    return standing_ ? std::shared_ptr<tables::Snapshots>(standing_, &standing_->snapshots)
                     : nullptr;
  }
  processor::Partition* use_partition() const { return partition_; }  // until the caller parks
  Instant leads_since() const { return leads_since_; }  // when it last began to take the lead
  // Ends the current role, so that the tables are verified and, if possible, rebuilt.
  void report_damage() {
    if (lifecycle_.damage_seen()) changed_.notify_all();
  }
  // What the tables here no longer need, as far as another node's do neither.  Parks.
  // Nothing happens while it does not lead.
  Result<void> trim(Lsn last);
  void checkpoint_soon() const;
  void trim_soon() { trim_requested_.notify_all(); }  // the records on nodes that leave
  void check_invariants() const;

 private:
  void live();
  Role role() const;
  Result<void> make();
  void unmake();                     // parks until nobody is inside any more
  Result<void> wait_until_closed();  // Error: cancelled, and the tables are still open.
  Result<void> lead();
  Result<void> lead_while_planned();
  void renew_log_when_unfit();
  log::NodesetWish wish() const;
  log::NodesetFitness fitness_of_log() const;
  std::set<NodeId> lost_copies() const;
  Result<void> restore_copies();
  Lsn kept_by_who_leaves() const;
  void trim_for_who_leaves();
  Result<void> follow();
  Result<Epoch> mint_epoch();
  log::Options log_options() const;
  Result<void> open_log();
  Result<void> read_and_apply();
  void start_checkpoints();
  Result<void> replace_stale_tables();
  std::vector<NodeId> snapshot_sources() const;
  void add_progress_of_others(TrimFacts& facts);  // parks
  void settled(const Result<void>& how);

  const ReplicaNeeds& needs_;
  const PartitionId id_;
  // A partition and what it stands on: as long as anybody is inside of it.
  struct Standing {
    tables::Snapshots snapshots;
    std::unique_ptr<io::Family> family;
    std::unique_ptr<tables::Store> store;
    std::shared_ptr<log::Log> log;  // while it leads; outlives the partition, which looks into it
    std::unique_ptr<processor::Partition> partition;
  };
  std::shared_ptr<Standing> standing_;         // absent while it is being made
  std::weak_ptr<Standing> closing_;            // the previous one, while requests still use it
  processor::Partition* partition_ = nullptr;  // of it
  std::set<NodeId> copies_restored_;           // of what was lost with the disks of these
  Lifecycle lifecycle_;
  Instant leads_since_;
  bool has_lost_tables_ = false;
  static constexpr Duration first_restore_timeout = std::chrono::seconds(5);
  Duration restore_timeout_ = first_restore_timeout;  // while another replica has a snapshot
  std::optional<Instant> renewing_since_;
  std::optional<Result<void>> settled_;
  io::Event changed_;
  io::Event settled_event_;
  io::Event trim_requested_;
  io::Group group_;
};

}  // namespace perdure::replica
