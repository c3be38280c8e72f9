// engine/rocks/core.h
//
// What database.h hides: the open database, its handles, and the blocking work on them.
// Every function here blocks; all but the peek of a family run inside an Offload.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/result.h"
#include "engine/io/tables.h"
#include "engine/rocks/database.h"
#include "engine/rocks/level_0.h"
#include "engine/rocks/run_layout.h"
#include "engine/rocks/spin_lock.h"

namespace rocksdb {
class ColumnFamilyHandle;
class DB;
class Slice;
class Status;
struct ColumnFamilyOptions;
struct ExportImportFilesMetaData;
struct Options;
}  // namespace rocksdb

namespace perdure::rocks {

Error error_of(const rocksdb::Status& status, std::string_view doing);
rocksdb::Slice slice_of(std::string_view bytes);

class Core {
 public:
  static Result<std::unique_ptr<Core>> open(Options options, rocksdb::Env* env);
  static Result<void> destroy(const Options& options, rocksdb::Env* env);
  ~Core();

  using Handle = rocksdb::ColumnFamilyHandle*;
  rocksdb::DB& db() { return *db_; }
  ScannedPrefix scanned_prefix() const { return options_.scanned_prefix; }

  Handle find_family(std::string_view name);  // null: there is none.  Does not block
  Result<Handle> open_family(std::string_view name);
  Result<void> drop_family(std::string_view name);
  std::vector<std::string> families();

  using Digests = std::map<std::string, io::FileDigest>;  // of some of the new files, by name
  struct Erasure {
    bool may_drop_files = true;            // The caller clears it while compact_tombstones() runs.
    std::vector<KeySpan> tombstones = {};  // the ranges that were not erased row by row
  };
  Result<void> ingest(Handle family, const io::Run& run, Digests* digests = nullptr,
                      Erasure* erasure = nullptr);
  Result<void> compact_tombstones(Handle family, std::vector<KeySpan> tombstones);
  Result<bool> reclaim(Handle family);  // reclaim.cpp
  Result<void> compact_older_than(Handle family, std::chrono::seconds age);
  Result<void> export_family(Handle family, std::string_view folder);
  Result<void> import_family(std::string_view name, std::string_view folder);
  Result<void> verify_export(std::string_view folder);
  Result<bool> verify_exported_file(std::string_view path);
  std::map<std::string, std::uint64_t> live_files(Handle family);  // sizes by name
  Result<std::uint64_t> verify_file(Handle family, const std::string& name);
  Result<std::vector<std::pair<std::string, std::string>>> tombstone_spans(Handle family);

  std::optional<Error> broken() const;
  Database::Usage usage();

 private:
  class Listener;
  Core(Options options, rocksdb::Env* env);
  Result<void> make_folder(const std::string& path, const std::string& parent);
  Result<void> open_database();
  std::string run_path();
  Result<void> write_and_link(Handle family, const io::Run& run, Digests* digests,
                              Erasure& erasure);
  Result<void> link_run(Handle family, const std::vector<std::string>& files);
  Result<void> drop_files(Handle family, const io::Run& run,
                          const std::vector<io::EraseRange>& ranges);
  bool erases_much(Handle family, const std::vector<io::EraseRange>& ranges);
  Result<void> compact_span(Handle family, const KeySpan& span, bool rewrites_new_files);
  Result<void> settle_tombstones(Handle family);
  Result<rocksdb::ExportImportFilesMetaData> read_export(const std::string& path);
  Result<void> verify_sst(const std::string& path);
  Handle adopt(std::string_view name, Handle family);
  std::shared_ptr<rocksdb::ColumnFamilyHandle> shared_handle(std::uint32_t family);  // or null
  void merge_level_0(Handle family, const io::Run& ingested);
  void stop_compacting(std::uint32_t family, const Error& why);
  Result<void> tell_of_rot(Handle family);

  const Options options_;
  rocksdb::Env* const env_;
  const std::string database_folder_, runs_folder_;
  const std::unique_ptr<rocksdb::Env> adapted_env_;  // what the database itself uses
  std::shared_ptr<Listener> listener_;
  const std::unique_ptr<rocksdb::Options> database_options_;
  const std::unique_ptr<rocksdb::ColumnFamilyOptions> family_options_;
  std::unique_ptr<rocksdb::DB> db_;
  std::optional<Level0Merger> merger_;
  SpinLock lock_;  // all below
  // Shared with a compaction that fails while its family is dropped.
  std::map<std::string, std::shared_ptr<rocksdb::ColumnFamilyHandle>, std::less<>> handles_;
  std::map<std::uint32_t, Error> untold_rot_;  // by the id of its family
  std::uint64_t runs_ = 0;
};

}  // namespace perdure::rocks
