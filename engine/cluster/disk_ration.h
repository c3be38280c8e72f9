// Decides which steps of a shard's handlers a full disk takes. There is no I/O here.
//
// A backlog frees its space only by finishing, and finishing takes space. If all invocations stored
// their steps side by side, they would use up the margin between the levels `full` and `critical`
// before any had ended. So the ration counts what unfinished invocations have written since the
// disk became full:
//
//     up to a quarter of the margin   any step is stored
//     up to three quarters            only those of invocations that have written as much before
//     beyond                          one of those at a time, and rarely another
//
// A record that stores no further step is not counted. At the level `critical`, all records
// together may take a quarter of the margin, plus what has been freed since.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "engine/base/ids.h"
#include "engine/base/time.h"
#include "engine/base/usage.h"
#include "engine/wire/ids.h"

namespace perdure::cluster {

class DiskRation {
 public:
  struct Record {
    PartitionId partition;
    wire::InvocationId id;
    std::uint64_t bytes = 0;
    bool is_last = false;
  };
  // This shard's part of the disk.
  struct Disk {
    bool is_critical = false;  // Otherwise it is full.
    std::uint64_t margin_bytes = 0, available_bytes = 0;
  };

  // The caller repeats a record that is refused.
  bool admit(const Record& record, const Disk& disk, Instant now);
  // Another invocation waits for this one, and cannot finish before it.
  void favour(PartitionId partition, const wire::InvocationId& id);
  void stopped(const wire::InvocationId& id) { refused_.erase(id); }
  void ended(const wire::InvocationId& id);
  void drop_partition(PartitionId partition);

  bool has_written(const wire::InvocationId& id) const { return writers_.contains(id); }
  std::size_t refused() const { return refused_.size(); }  // attempts that wait

 private:
  struct Writer {
    PartitionId partition;
    std::uint64_t bytes = 0;
    bool is_favoured = false;
  };
  static constexpr Duration first_pause = std::chrono::seconds(2);

  bool has_space_when_critical(const Disk& disk);
  bool admit_step(const Record& record, const Disk& disk, Instant now);

  Usage<"cluster.disk_writers", std::map<wire::InvocationId, Writer>> writers_;
  std::map<wire::InvocationId, PartitionId> refused_;
  std::uint64_t written_ = 0;               // by all writers
  std::optional<wire::InvocationId> sole_;  // the one that goes on beyond the limits
  Instant sole_until_;
  std::optional<Instant> next_exception_;
  Duration pause_ = first_pause;  // between exceptions; it doubles until a writer ends
  std::uint64_t spent_when_critical_ = 0;
  std::optional<std::uint64_t> most_available_;  // since the disk became critical
};

}  // namespace perdure::cluster
