// engine/rocks/run_writer.h
//
// Writes the SST files of a run (run_layout.h), and maintains the files of appended rows, which
// RocksDB's own compactions leave alone. Every function blocks.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "engine/base/result.h"
#include "engine/io/tables.h"
#include "engine/rocks/run_layout.h"

namespace rocksdb {
class ColumnFamilyHandle;
class DB;
struct Options;
}  // namespace rocksdb

namespace perdure::rocks {

// Of one run. It borrows all its arguments.
class RunWriter {
 public:
  // `file_bytes` is Options::file_bytes.
  RunWriter(rocksdb::DB&, rocksdb::ColumnFamilyHandle*, const io::Run&, std::size_t file_bytes);

  // Writes and syncs files whose paths start with `prefix`. After an error, paths() has those that
  // may exist.
  Result<void> write(const rocksdb::Options&, const std::string& prefix);
  const std::vector<std::string>& paths() const { return paths_; }
  // The run's ranges that the files hold. The others cover no stored row.
  std::vector<io::EraseRange> ranges() const;

  // --- after the files were ingested ---

  // Of the new files of appended rows, by their names in the database.
  std::map<std::string, io::FileDigest> digests() const;
  // Rewrites files of appended rows that are a quarter erased, and merges small ones. A failure
  // costs only space; the database's listener receives it.
  void tidy_up() const;

 private:
  struct StoredFile {
    std::string name;
    KeySpan span;
    std::uint64_t size = 0;
  };
  struct Appended {
    std::string_view first_key;
    io::FileDigest digest;
  };
  struct Totals {
    std::uint64_t rows = 0, erasures = 0, largest_file_bytes = 0;  // before compression
  };

  void leave_out_empty_ranges();
  bool is_empty(std::string_view from, std::string_view to) const;
  std::vector<StoredFile> stored_files() const;
  Result<void> write_appended(rocksdb::Options, const RunFile&, const std::string& path);
  Totals totals_of(const KeySpan&) const;
  void compact(const KeySpan&) const;
  void merge_small_files() const;

  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle* const family_;
  const io::Run& run_;
  const std::size_t file_bytes_;
  std::vector<RunFile> files_;
  std::vector<std::string> paths_;
  std::vector<Appended> appended_;
};

}  // namespace perdure::rocks
