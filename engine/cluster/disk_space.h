// Decides how full a node's disk is. There is no I/O here; engine/node/disk_watch.h measures.
//
// Freeing space takes space: a purge is a log record, then a checkpoint, then a compaction. The
// node therefore stops adding data while it can still do all three. Dirty rows count as written.
//
//     0        floor       + compaction      + floor              free space
//     ├──────────┴───────────────┼──────────────┼───────────┼──────────►
//              critical                full          low         ok
//
// The floor is for log segments, for RocksDB's MANIFEST and for a start.
//
// Fixtures: tests/engine/cluster/disk_space.
#pragma once

#include <span>
#include <vector>

#include "engine/base/time.h"
#include "engine/membership/disk_report.h"

namespace perdure::cluster {

using membership::DiskLevel;

// What one shard has on the disk, or is going to write to it.
struct DiskUse {
  std::uint64_t dirty_bytes = 0;
  std::uint64_t stored_bytes = 0;  // of tables and log files
  std::uint64_t largest_replica_bytes = 0;
  std::uint64_t log_bytes = 0;    // of the records that are not trimmed
  bool has_write_errors = false;  // A log segment or a checkpoint could not be written just now.
  static constexpr auto fields =
      wire::list(wire::field(1, "dirty_bytes", &DiskUse::dirty_bytes),
                 wire::field(2, "stored_bytes", &DiskUse::stored_bytes),
                 wire::field(3, "largest_replica_bytes", &DiskUse::largest_replica_bytes),
                 wire::field(4, "log_bytes", &DiskUse::log_bytes),
                 wire::field(5, "has_write_errors", &DiskUse::has_write_errors));
};

struct DiskSpace {
  membership::DiskReport report;
  bool is_tight = false;  // Whole log segments would take too much of what is left.
  std::uint64_t free_bytes = 0;
  std::uint64_t reserve_bytes = 0;  // With less free space than this, the disk is full.
  std::uint64_t dirty_bytes = 0, floor_bytes = 0;
  bool is_over_quota = false;  // It is full, although the file system shows free space.
  static constexpr auto fields =
      wire::list(wire::field(1, "report", &DiskSpace::report),
                 wire::field(2, "is_tight", &DiskSpace::is_tight),
                 wire::field(3, "free_bytes", &DiskSpace::free_bytes),
                 wire::field(4, "reserve_bytes", &DiskSpace::reserve_bytes),
                 wire::field(5, "dirty_bytes", &DiskSpace::dirty_bytes),
                 wire::field(6, "floor_bytes", &DiskSpace::floor_bytes),
                 wire::field(7, "is_over_quota", &DiskSpace::is_over_quota));

  bool is_full() const { return report.level >= DiskLevel::full; }
  std::uint64_t bytes_until_full() const {
    return free_bytes - std::min(free_bytes, reserve_bytes);
  }
  // Whether a write of this size leaves the floor and the space of the dirty rows.
  bool fits(std::uint64_t bytes) const { return bytes + dirty_bytes + floor_bytes <= free_bytes; }
  // A fast writer does not get far beyond a limit in this time.
  Duration poll_interval() const;
};

struct DiskFacts {
  std::uint64_t free_bytes = 0;
  std::span<const DiskUse> shards;
  std::uint64_t small_segment_bytes = 0, whole_segment_bytes = 0;
  DiskLevel level = DiskLevel::ok;  // until now
};

DiskSpace assess_disk(const DiskFacts& facts);

// The level of the fullest disk that is needed to store `copies` copies on the disks of `levels`.
DiskLevel fullest_needed(std::vector<DiskLevel> levels, std::size_t copies);

}  // namespace perdure::cluster
