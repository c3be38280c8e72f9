// sim/perdure/check/log_history.h
//
// What a replicated log promises, judged while it happens, from outside of every host.
//
//   log-single-history  one record at one Lsn, for all readers and writers, for ever
//   log-acked-lost      an acknowledged record lies below the tail that its loglet got, and
//                       is read at its Lsn until it is trimmed
//   log-invented        each committed record is that of one append, at the Lsn it was given
//   log-sealed          a loglet's tail, once in the chain, never changes; nothing is
//                       acknowledged at or above it
//   log-chain           loglets join without gap or overlap; versions form one line. A new loglet
//                       can be sealed without the nodes that were dead when it was chosen.
//   log-quorum          when a record is acknowledged so many disks have it, durably, and so
//                       they do when its loglet ends above it, though nobody waits for a disk
//                       that is gone: looked up on the disks, not asked.  How many are so many
//                       is counted here, not by engine/log
//   log-reader-order    a reader sees each Lsn once, in order, and gaps only where trimmed
//   log-trim            nothing is trimmed that was not allowed to go
//   log-progress        A writer is notified of each commit. It reads its chain again after the
//                       store has refused a stale version.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/log/chains.h"
#include "sim/framework/world/loop.h"

namespace perdure::sim {

// Whether a record on those nodes is where its loglet's replication wants it.
bool are_enough(const log::Loglet& loglet, const std::set<NodeId>& nodes);

class LogHistory {
 public:
  using Report = std::function<void(Finding)>;
  // Whether a node's disk durably holds these bytes, somewhere.
  using OnDisk = std::function<bool(NodeId node, std::string_view bytes)>;
  LogHistory(Report report, OnDisk on_disk)
      : report_(std::move(report)), on_disk_(std::move(on_disk)) {}

  // A writer was given that place for these bytes, which nobody else appends.
  void appended(PartitionId, const log::Loglet&, Lsn, std::string_view bytes);
  void may_append_again(LogletId loglet, Lsn lsn, std::string_view bytes);  // after a renewal
  void acknowledged(PartitionId, const log::Loglet&, Lsn, std::string_view bytes);
  // The writer has not been notified of `lsn`, and its log has committed up to `committed`.
  void still_waits(PartitionId, Lsn lsn, Lsn committed);
  void swap_refused(PartitionId, NodeId writer, std::uint64_t stale_version);
  // Everybody starts with `begun`; reader is a number of its own.
  void reader_begun(std::uint64_t reader, PartitionId, Lsn from);
  void read(std::uint64_t reader, Lsn, std::string_view bytes);
  void gap(std::uint64_t reader, Lsn to);
  void may_trim(PartitionId, Lsn up_to);
  void chain_changed(PartitionId, std::uint64_t version, const log::Chain& before,
                     const log::Chain& after);
  // The nodes in `dead` have been down since before the loglet's writer began to choose its nodes.
  void loglet_added(const log::Loglet& loglet, const std::set<NodeId>& dead);
  void wiped(NodeId node);
  void returned(NodeId node);  // with another disk

  std::uint64_t acknowledged_count() const { return acks_; }
  std::uint64_t reads() const { return reads_; }
  std::uint64_t disks_looked_at() const { return looks_; }
  Lsn highest_acknowledged(PartitionId) const;
  Lsn trimmed_up_to(PartitionId) const;  // allowed to be
  // The last of which the loglet's writer was told that it is committed, or that is trimmed.
  Offset settled_in(LogletId) const;

 private:
  struct Slot {
    std::uint64_t hash = 0;
    LogletId loglet;
    bool acknowledged = false;
  };
  struct Partition {
    std::map<Lsn, Slot> committed;
    std::pair<NodeId, std::uint64_t> last_refused_swap;  // its writer and version
    std::map<LogletId, Lsn> tails;                       // as the chain said
    Lsn may_trim;
    Lsn highest_acknowledged;
    std::uint64_t version = 0;
  };
  struct Append {
    PartitionId partition;
    Lsn lsn;
    LogletId loglet;
    std::uint64_t wipes = 0;  // until then
    std::uint64_t returns = 0;
  };
  using Appends = std::map<std::string, Append, std::less<>>;  // by bytes
  struct Written {                                             // a loglet
    Lsn base;
    Offset acknowledged;
  };
  struct Cursor {
    PartitionId partition;
    Lsn next;
  };

  void fail(std::string_view check, std::string_view subject, std::string detail);
  void committed(PartitionId, Lsn, std::string_view bytes, LogletId loglet, bool acknowledged);
  using Nodes = std::set<NodeId>;
  void check_quorum(const log::Loglet&, Lsn, std::string_view bytes, const Append&,
                    const Nodes& needless, std::string_view what);
  Nodes gone_since(const Append&) const;
  void check_end(PartitionId, const log::Loglet&, Lsn tail);
  void tail_published(PartitionId, const log::Loglet&, Lsn tail);

  const Report report_;
  const OnDisk on_disk_;
  std::map<LogletId, Written> written_;
  std::map<LogletId, std::set<NodeId>> last_holders_;
  std::map<PartitionId, Partition> partitions_;
  Appends appends_;
  std::map<std::pair<LogletId, Lsn>, Appends::const_iterator> given_;  // the last at that place
  std::map<std::uint64_t, Cursor> readers_;
  Nodes gone_;
  std::map<NodeId, std::uint64_t> returned_;  // the number of its last return
  std::uint64_t acks_ = 0, reads_ = 0, looks_ = 0, wipes_ = 0, returns_ = 0;
};

}  // namespace perdure::sim
