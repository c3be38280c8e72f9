// Merges files within level 0, so that the level below is rewritten less often.
//
// Every checkpoint spans all keys, so RocksDB rewrites the whole level below for each dozen of
// them, and the cost of a row would grow with its partition. Merging the newest files among
// themselves keeps their number below RocksDB's trigger until level 0 is as large as that level.
//
//     newest ── [1][1][1][1][1][1][1][8][9][10] ──►  [7][8][9][10]
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>

#include "engine/rocks/spin_lock.h"

namespace rocksdb {
class ColumnFamilyHandle;
class DB;
}  // namespace rocksdb

namespace perdure::rocks {

// With so many files, RocksDB compacts level 0 into the level below.
inline constexpr std::size_t level_0_files_max = 12;

// Returns how many of the newest files to merge, or 0. `sizes` are those of level 0, newest first.
std::size_t newest_files_to_merge(std::span<const std::uint64_t> sizes, std::uint64_t bytes_below);

// How long to hold back a run of this size, while level 0 has so many files. This slows writers
// down step by step to what compaction sustains. RocksDB's own limit would stop them for seconds.
std::chrono::microseconds ingest_delay(std::size_t files, std::uint64_t run_bytes);
// Blocks for that long, or until level 0 has shrunk.
void wait_for_level_0(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                      std::uint64_t run_bytes);

// Runs the merges on RocksDB's compaction thread. Any thread may call it.
class Level0Merger {
 public:
  using Family = std::shared_ptr<rocksdb::ColumnFamilyHandle>;

  explicit Level0Merger(rocksdb::DB& db) : db_(db) {}
  ~Level0Merger();  // Blocks until a running merge has ended.
  Level0Merger(const Level0Merger&) = delete;
  Level0Merger& operator=(const Level0Merger&) = delete;

  // Schedules a merge if one is due. Files that reach `appended_from` (io::Run) stay as they are.
  void consider(Family family, std::string appended_from);

 private:
  struct Job;

  rocksdb::DB& db_;
  SpinLock lock_;
  // Under the lock. A family is in the map while it has a job, and true if that must look again.
  std::map<std::uint32_t, bool> is_due_;
  std::size_t jobs_ = 0;  // that still hold their family
};

}  // namespace perdure::rocks
