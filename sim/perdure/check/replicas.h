// sim/perdure/check/replicas.h
//
// Every replica of a partition against a shadow of it, at every record, while it happens.
//
//     record x applied by a host ─► is it durable?            acked-is-durable  (LOG-2, -6)
//                                ─► the same as before at x?  log-single-history    (LOG-1)
//          ┌─ the first to apply it: the shadow applies its copy, too            (PP-7)
//          ▼
//     shadow   rows after x ─► do they belong together?        rows-belong-together (row_rules.h)
//                           ─► as the reference model says?    matches-model, valid-record
//                           ─► digest(x) ◄── equal ──► digest of the host's rows after x
//                                                      state-equals-replay  (PP-2, PP-6)
//
// The shadow never saw a checkpoint, a cache or a restart: its rows are all in memory and
// come from applied records alone.  A host's rows are followed from what it wrote at each
// record, on top of what its machine's tables held when it opened them: those are looked
// up, not asked.  So what a checkpoint lost, kept twice, or tore from its LSN is seen at
// the next start, and what a replay does otherwise is seen at the record where it begins.
//
// Not here   what clients were told: history.h.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/processor/witness.h"
#include "sim/framework/world/host.h"
#include "sim/perdure/check/history.h"

namespace perdure::sim {

namespace reference {
class Model;
}  // namespace reference

// Rows and a digest of them that does not depend on how they came about.
class MirrorRows {
 public:
  void set(const std::string& key, const std::string* value);  // null: erase
  void erase(std::string_view from, std::string_view to);
  std::uint64_t digest() const { return digest_; }
  const std::map<std::string, std::string, std::less<>>& rows() const { return rows_; }

 private:
  std::map<std::string, std::string, std::less<>> rows_;
  std::uint64_t digest_ = 0;  // sum over rows
};

// A durable record, when the first replica applies it, and what the reference replay made of it.
struct CommittedRecord {
  PartitionId partition;
  Lsn lsn;
  const wire::Record& record;
  const processor::Changes& changes;
  const std::set<std::string>& written;                         // keys
  const std::map<std::string, std::string, std::less<>>& rows;  // all; outlive the call
  const reference::Model* model = nullptr;  // after the record; outlives the call
  // The record is empty, and an import has written all rows. The new partitions come in order.
  bool is_import = false;
  bool replaces_partitions() const { return is_import && partition.raw() == 0; }
};

class Replicas {
 public:
  // A record must be durable on `copies` machines when it is applied; on one less for each
  // machine that has lost a disk, and on one at least.
  Replicas(const Universe& universe, History::Report report, std::size_t copies = 1);
  ~Replicas();
  Replicas(const Replicas&) = delete;
  Replicas& operator=(const Replicas&) = delete;

  // For node::Options of what runs on that host.  Outlived by this and by the host.
  processor::Witness& witness(Host& host);
  // Adds an observer.
  void on_committed(std::function<void(const CommittedRecord&)> observer) {
    observer_ = [earlier = std::move(observer_),
                 added = std::move(observer)](const CommittedRecord& committed) {
      if (earlier) earlier(committed);
      added(committed);
    };
  }
  // For a restored cluster, before it opens these partitions: replays the records of `original` up
  // to the given LSNs, so that the model and the observers go on from there.
  void inherit(const Replicas& original, const std::map<PartitionId, Lsn>& cut);
  // After inherit(): delivers the messages between the `old_count` partitions, and replaces those
  // with the imported ones, which it compares with the model.
  void repartition(std::uint64_t old_count, WallTime at,
                   const std::vector<std::map<std::string, std::string, std::less<>>>& imported);
  void before_first_opening(std::function<void()> action) { before_opening_ = std::move(action); }
  // The harness has corrupted a log file of this host, which hides the records after that byte.
  // Its disk counts as lost until this is called with nullptr.
  void set_corrupted(const Host* host) { corrupted_ = host; }
  // The host runs without its intact volume, whose records count until this is called with nullptr.
  void set_volume_aside(const Host& host, const DiskStore* volume);

  // The rows of a host's replica after the last record that it applied. Null if they are unknown.
  const MirrorRows* rows_of(const Host& host, PartitionId partition) const;

  std::map<PartitionId, Lsn> last_applied() const;  // by any replica
  // MirrorRows::digest() after that record, which must have been applied.
  std::uint64_t digest_at(PartitionId partition, Lsn lsn) const;

  std::uint64_t records() const { return records_; }    // of all partitions
  std::uint64_t compared() const { return compared_; }  // rows after a record, with the shadow's
  std::uint64_t openings() const { return openings_; }  // tables looked up at a start

 private:
  class View;
  struct Shadow;

  Shadow& shadow(const processor::Owner& owner);
  void deliver_messages(WallTime at);
  void fail(std::string check, const processor::Owner& owner, std::string detail);

  const Universe& universe_;
  const History::Report report_;
  const std::size_t copies_;
  std::map<PartitionId, std::unique_ptr<Shadow>> shadows_, exported_;
  std::function<void()> before_opening_;
  std::map<std::string, std::unique_ptr<View>> views_;  // by host
  std::function<void(const CommittedRecord&)> observer_;
  std::vector<std::pair<PartitionId, std::string>> committed_;  // in the order of their first apply
  const Host* corrupted_ = nullptr;
  std::uint64_t records_ = 0, compared_ = 0, openings_ = 0;
};

}  // namespace perdure::sim
