// Runs into families, and families out to folders and in again.

#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/file_system.h>
#include <rocksdb/utilities/checkpoint.h>

#include <algorithm>
#include <deque>
#include <mutex>
#include <ranges>

#include "engine/base/probe.h"
#include "engine/rocks/core.h"
#include "engine/rocks/erased_ranges.h"
#include "engine/rocks/manifest.h"
#include "engine/rocks/run_writer.h"
#include "engine/rocks/table_format.h"

namespace perdure::rocks {

namespace {

using rocksdb::Status;

// Every read asks each file at level 0, and a filter in one piece answers much faster than a
// partitioned one. The filter of such a small file is pinned in either case.
constexpr std::uint64_t small_run_bytes = 1 << 20;

std::uint64_t bytes_of(const io::Run& run) {
  constexpr std::size_t row_cost = 32;
  std::uint64_t bytes = 0;
  for (const io::Change& change : run.changes)
    bytes += row_cost + change.key.size() + change.value.value_or("").size();
  return bytes;
}

// Has the run no rows in the range that it erases?
bool only_erases(const io::Run& run, const io::EraseRange& range) {
  const auto first = std::ranges::lower_bound(run.changes, range.from, {}, &io::Change::key);
  return first == run.changes.end() || first->key >= range.to;
}

// A manual compaction goes down only to the last level that has a key in its range, but drops a
// tombstone only if no file below spans it. The bounds of such a file are keys of its level.
void widen_to_last_level(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, std::string& first,
                         std::string& last) {
  rocksdb::ColumnFamilyMetaData metadata;
  db.GetColumnFamilyMetaData(family, &metadata);
  for (const rocksdb::LevelMetaData& level : std::views::reverse(metadata.levels)) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      if (file.largestkey < first || file.smallestkey > last) continue;
      PROBE_IF(file.smallestkey < first || file.largestkey > last, "rocks.compaction_widened");
      first = std::min(first, file.smallestkey);
      last = std::max(last, file.largestkey);
      return;
    }
  }
}

}  // namespace

std::string Core::run_path() {
  const std::lock_guard guard(lock_);
  return runs_folder_ + "/" + std::to_string(runs_++);
}

Result<void> Core::ingest(Handle family, const io::Run& run, Digests* digests, Erasure* erasure) {
  if (run.changes.empty() && run.erase_ranges.empty()) return {};
  if (const auto fatal = broken()) return std::unexpected(*fatal);
  TRY_VOID(tell_of_rot(family));
  Erasure unreported;
  if (erasure == nullptr) erasure = &unreported;
  if (run.erase_ranges.empty()) return write_and_link(family, run, digests, *erasure);
  const std::size_t small_range_rows = options_.file_bytes / (32 << 10);  // 512 by default
  std::deque<std::string> keys;
  const io::Run narrowed = without_small_ranges(*db_, family, run, small_range_rows, keys);
  return write_and_link(family, narrowed, digests, *erasure);
}

Result<void> Core::write_and_link(Handle family, const io::Run& run, Digests* digests,
                                  Erasure& erasure) {
  const std::uint64_t run_bytes = bytes_of(run);
  wait_for_level_0(*db_, family, run_bytes);
  RunWriter writer(*db_, family, run, options_.file_bytes);
  rocksdb::Options file_options(*database_options_, *family_options_);
  if (run_bytes <= small_run_bytes)
    file_options.table_factory = table_factory_of({.data_folder = {}});
  Result<void> done = writer.write(file_options, run_path());
  const std::vector<std::string>& files = writer.paths();
  if (files.empty()) return done;  // The run only erases keys that are not stored.
  const std::vector<io::EraseRange> ranges = writer.ranges();
  const bool much = done && erases_much(family, ranges);
  // No compaction of the family may start until the files are gone: drop_files() relies on the
  // run's range tombstones lying in a file that it does not drop.
  const auto set_paused = [&](const char* value) {
    return db_->SetOptions(family, {{"disable_auto_compactions", value}}).ok();
  };
  const bool pauses =
      much && erasure.may_drop_files && !db_->GetOptions(family).disable_auto_compactions;
  const bool is_paused = pauses && set_paused("true");
  if (done) done = link_run(family, files);
  if (done && is_paused) done = drop_files(family, run, ranges);
  if (pauses) set_paused("false");
  if (!done) {
    for (const std::string& file : files) env_->DeleteFile(file).PermitUncheckedError();
    return done;
  }
  if (digests != nullptr) *digests = writer.digests();
  for (const io::EraseRange& range : ranges) {
    erasure.tombstones.push_back({.first = std::string(range.from), .last = std::string(range.to)});
  }
  writer.tidy_up();
  merge_level_0(family, run);
  return {};
}

// One MANIFEST record adds all files. Where two overlap, the later has the higher sequence number.
Result<void> Core::link_run(Handle family, const std::vector<std::string>& files) {
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.write_global_seqno = false;  // a file never changes: exports link it
  const Status status = db_->IngestExternalFile(family, files, options);
  if (!status.ok()) return std::unexpected(error_of(status, "cannot ingest SST files"));
  return {};
}

bool Core::erases_much(Handle family, const std::vector<io::EraseRange>& ranges) {
  return std::ranges::any_of(ranges, [&](const io::EraseRange& range) {
    return stored_bytes_of(*db_, family, range) >= options_.file_bytes;
  });
}

// Whole files of nothing but erased keys, dropped without reading them.  What is left of
// the ranges in other files is covered by the run's tombstones until compaction comes;
// their own file ends at `to`, and so is not among the dropped.
Result<void> Core::drop_files(Handle family, const io::Run& run,
                              const std::vector<io::EraseRange>& ranges) {
  for (const io::EraseRange& range : ranges) {
    if (!only_erases(run, range)) continue;
    const rocksdb::Slice from = slice_of(range.from), to = slice_of(range.to);
    const Status status =
        rocksdb::DeleteFilesInRange(db_.get(), family, &from, &to, /*include_end=*/false);
    if (!status.ok()) return std::unexpected(error_of(status, "cannot delete SST files"));
  }
  return {};
}

// --- export and import -------------------------------------------------------------------

// The spans of files that hold range tombstones.
//
// A tombstone with sequence number 0 deletes nothing. Nearly all data is in files with that number,
// and reading their properties for each export would open all of them. Small ones are still
// examined, so that a file of nothing but such tombstones is compacted away.
Result<std::vector<std::pair<std::string, std::string>>> Core::tombstone_spans(Handle family) {
  rocksdb::ColumnFamilyMetaData metadata;
  db_->GetColumnFamilyMetaData(family, &metadata);
  std::vector<const rocksdb::SstFileMetaData*> files;
  std::vector<rocksdb::Range> ranges;
  for (const rocksdb::LevelMetaData& level : metadata.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      if (file.largest_seqno == 0 && file.size >= options_.file_bytes / 16) continue;
      files.push_back(&file);
      ranges.emplace_back(file.smallestkey, file.smallestkey);
    }
  }
  rocksdb::TablePropertiesCollection properties;
  const Status status =
      db_->GetPropertiesOfTablesInRange(family, ranges.data(), ranges.size(), &properties);
  if (!status.ok()) return std::unexpected(error_of(status, "cannot read SST file properties"));
  std::vector<std::pair<std::string, std::string>> spans;
  for (const rocksdb::SstFileMetaData* file : files) {
    const auto found = properties.find(file->db_path + file->name);
    if (found == properties.end() || found->second->num_range_deletions == 0) continue;
    spans.emplace_back(file->smallestkey, file->largestkey);
  }
  return spans;
}

Result<void> Core::compact_span(Handle family, const KeySpan& span, bool rewrites_new_files) {
  PROBE("rocks.tombstones_compacted");
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.bottommost_level_compaction = rewrites_new_files
                                            ? rocksdb::BottommostLevelCompaction::kForce
                                            : rocksdb::BottommostLevelCompaction::kForceOptimized;
  const rocksdb::Slice from(span.first), to(span.last);
  const Status status = db_->CompactRange(options, family, &from, &to);
  if (!status.ok()) return std::unexpected(error_of(status, "cannot compact deleted ranges"));
  return {};
}

// The file that has the tombstones may span the whole family, so its span would cost far more.
Result<void> Core::compact_tombstones(Handle family, std::vector<KeySpan> tombstones) {
  if (const auto fatal = broken()) return std::unexpected(*fatal);
  const std::uint64_t gap_bytes = 4 * options_.file_bytes;
  for (const KeySpan& span : join_neighbours(*db_, family, std::move(tombstones), gap_bytes)) {
    TRY_VOID(compact_span(family, span, /*rewrites_new_files=*/false));
  }
  return {};
}

// RocksDB 7.8 takes a file in by its rows alone and forgets how far its range tombstones
// reach, which would bring erased rows back.  So none leaves the house: what they cover
// is compacted first.  The files that they covered whole are gone already.
Result<void> Core::settle_tombstones(Handle family) {
  for (int attempt = 0; attempt < 4; ++attempt) {
    TRY(spans, tombstone_spans(family));
    if (spans.empty()) return {};
    for (auto& [first, last] : spans) {
      if (attempt > 0) widen_to_last_level(*db_, family, first, last);
      // The first attempt spares the files that it has just written a second rewrite.
      TRY_VOID(compact_span(family, {.first = first, .last = last}, attempt > 0));
    }
  }
  return fail(Code::retry_later, "deleted ranges are not compacted yet");
}

Result<void> Core::export_family(Handle family, std::string_view folder) {
  TRY_VOID(settle_tombstones(family));
  const std::string path = options_.data_folder + "/" + std::string(folder);
  rocksdb::Checkpoint* made = nullptr;
  Status status = rocksdb::Checkpoint::Create(db_.get(), &made);
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  rocksdb::ExportImportFilesMetaData* files = nullptr;
  if (status.ok()) status = checkpoint->ExportColumnFamily(family, path, &files);
  const std::unique_ptr<rocksdb::ExportImportFilesMetaData> owned(files);
  TRY(spans, tombstone_spans(family));
  if (!spans.empty())
    return fail(Code::retry_later, "a range deletion was ingested during the export");
  if (status.ok()) {
    status = rocksdb::WriteStringToFile(env_, manifest_of(*owned),
                                        path + "/" + std::string(manifest_name), true);
  }
  std::unique_ptr<rocksdb::Directory> names;
  if (status.ok()) status = env_->NewDirectory(path, &names);
  if (status.ok()) status = names->Fsync();
  if (!status.ok()) return std::unexpected(error_of(status, "cannot export a column family"));
  return {};
}

// Every block: an import that meets a damaged one ends the process by an assertion.
Result<rocksdb::ExportImportFilesMetaData> Core::read_export(const std::string& path) {
  std::string text;
  const Status read =
      rocksdb::ReadFileToString(env_, path + "/" + std::string(manifest_name), &text);
  if (!read.ok()) return std::unexpected(error_of(read, "cannot read the export manifest"));
  TRY(files, read_manifest(text));
  for (const rocksdb::LiveFileMetaData& file : files.files) TRY_VOID(verify_sst(path + file.name));
  return files;
}

Result<void> Core::verify_export(std::string_view folder) {
  TRY_VOID(read_export(options_.data_folder + "/" + std::string(folder)));
  return {};
}

// RocksDB moves the files that it imports, so it is given links of its own.
Result<void> Core::import_family(std::string_view name, std::string_view folder) {
  {
    const std::lock_guard guard(lock_);
    if (handles_.contains(name))
      return fail(Code::conflict, "column family '" + std::string(name) + "' already exists");
  }
  const std::string path = options_.data_folder + "/" + std::string(folder);
  TRY(files, read_export(path));
  const std::string linked = run_path();
  rocksdb::ImportColumnFamilyOptions options;
  options.move_files = true;
  for (rocksdb::LiveFileMetaData& file : files.files) {
    const std::string link = linked + "-" + file.name.substr(1);
    const Status status = adapted_env_->LinkFile(path + file.name, link);
    if (status.IsNotSupported()) {  // RocksDB then copies all files and leaves them in place.
      options.move_files = false;
      file.db_path = path;
      continue;
    }
    if (!status.ok()) return std::unexpected(error_of(status, "cannot link an exported SST file"));
    file.db_path = runs_folder_;
    file.name = link.substr(runs_folder_.size());
  }
  Handle handle = nullptr;
  const Status status = files.files.empty()
                            ? db_->CreateColumnFamily(*family_options_, std::string(name), &handle)
                            : db_->CreateColumnFamilyWithImport(*family_options_, std::string(name),
                                                                options, files, &handle);
  if (!status.ok()) return std::unexpected(error_of(status, "cannot import a column family"));
  adopt(name, handle);
  return {};
}

}  // namespace perdure::rocks
