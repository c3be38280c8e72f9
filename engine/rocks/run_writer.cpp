#include "engine/rocks/run_writer.h"

#include <rocksdb/db.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/table.h>

#include <algorithm>

#include "engine/rocks/core.h"
#include "engine/rocks/direct_env.h"

namespace perdure::rocks {
namespace {

// The index has an entry for each block, and a read of one row reads its whole block.
constexpr std::size_t appended_block_bytes = 32 << 10;
constexpr std::size_t small_files_merged = 16;

rocksdb::Status fill_file(rocksdb::SstFileWriter& writer, const RunFile& file) {
  rocksdb::Status status;
  for (const io::EraseRange& range : file.ranges) {
    const bool needs_row = file.changes.empty();  // a file has at least one
    if (status.ok() && needs_row) status = writer.Delete(slice_of(range.from));
    if (status.ok()) status = writer.DeleteRange(slice_of(range.from), slice_of(range.to));
  }
  for (const io::Change& change : file.changes) {
    if (!status.ok()) break;
    if (change.value) {
      status = writer.Put(slice_of(change.key), slice_of(*change.value));
    } else if (file.holds != RunFile::Holds::appended) {
      status = writer.Delete(slice_of(change.key));
    }
  }
  return status;
}

Result<void> write_file(const rocksdb::Options& options, const RunFile& file,
                        const std::string& path) {
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(options), options, nullptr,
                                /*invalidate_page_cache=*/false);
  rocksdb::Status status = writer.Open(path);
  if (status.ok()) status = fill_file(writer, file);
  if (status.ok()) status = writer.Finish();
  if (!status.ok()) return std::unexpected(error_of(status, "cannot write an SST file"));
  return {};
}

}  // namespace

RunWriter::RunWriter(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const io::Run& run,
                     std::size_t file_bytes)
    : db_(db), family_(family), run_(run), file_bytes_(file_bytes) {
  std::vector<KeySpan> stored;
  if (has_appended_keys(run)) {
    for (StoredFile& file : stored_files()) stored.push_back(std::move(file.span));
  }
  files_ = files_of_run(run, stored, 4 * file_bytes);
  leave_out_empty_ranges();
}

// A file that overlaps no stored key gets sequence number 0. RocksDB 7.8 aborts if a compaction
// later makes a range tombstone with that number the first key of its output.
void RunWriter::leave_out_empty_ranges() {
  for (RunFile& file : files_) {
    if (!file.ranges.empty() && is_empty(file.ranges.front().from, file.ranges.back().to))
      file.ranges = {};
  }
  std::erase_if(files_,
                [](const RunFile& file) { return file.ranges.empty() && file.changes.empty(); });
}

// False if it cannot be read.
bool RunWriter::is_empty(std::string_view from, std::string_view to) const {
  const rocksdb::Slice end = slice_of(to);
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = &end;
  options.fill_cache = false;
  options.total_order_seek = true;
  const std::unique_ptr<rocksdb::Iterator> rows(db_.NewIterator(options, family_));
  rows->Seek(slice_of(from));
  return !rows->Valid() && rows->status().ok();
}

std::vector<io::EraseRange> RunWriter::ranges() const {
  std::vector<io::EraseRange> ranges;
  for (const RunFile& file : files_)
    ranges.insert(ranges.end(), file.ranges.begin(), file.ranges.end());
  return ranges;
}

// Those of any level that have appended keys, sorted by their first keys.
std::vector<RunWriter::StoredFile> RunWriter::stored_files() const {
  rocksdb::ColumnFamilyMetaData metadata;
  db_.GetColumnFamilyMetaData(family_, &metadata);
  std::vector<StoredFile> files;
  for (const rocksdb::LevelMetaData& level : metadata.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      if (file.largestkey < run_.appended_from) continue;
      files.push_back({.name = file.name.substr(1),
                       .span = {.first = file.smallestkey, .last = file.largestkey},
                       .size = file.size});
    }
  }
  std::ranges::stable_sort(
      files, {}, [](const StoredFile& file) -> const std::string& { return file.span.first; });
  return files;
}

Result<void> RunWriter::write(const rocksdb::Options& options, const std::string& prefix) {
  for (const RunFile& file : files_) {
    paths_.push_back(prefix + "-" + std::to_string(paths_.size()) + ".sst");
    TRY_VOID(file.holds == RunFile::Holds::appended ? write_appended(options, file, paths_.back())
                                                    : write_file(options, file, paths_.back()));
  }
  return {};
}

// The file needs no filter, because only keys that exist are looked up in it.
Result<void> RunWriter::write_appended(rocksdb::Options options, const RunFile& file,
                                       const std::string& path) {
  rocksdb::BlockBasedTableOptions table =
      *options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
  table.block_size = appended_block_bytes;
  table.filter_policy.reset();
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  if (!is_very_compressible(file.changes))
    options.compression_per_level = {rocksdb::kNoCompression};
  options.writable_file_max_buffer_size = 4 << 10;  // blocks go straight to the Env's buffer

  const auto has_value = [](const io::Change& change) { return change.value.has_value(); };
  Appended appended{.first_key = std::ranges::find_if(file.changes, has_value)->key, .digest = {}};
  const std::unique_ptr<rocksdb::Env> env = direct_env(options.env, appended.digest);
  options.env = env.get();
  TRY_VOID(write_file(options, file, path));
  appended_.push_back(appended);
  return {};
}

// Ingestion does not report the names that it gives. No other file can begin with a new key.
std::map<std::string, io::FileDigest> RunWriter::digests() const {
  std::map<std::string, io::FileDigest> digests;
  if (appended_.empty()) return digests;
  for (const StoredFile& file : stored_files()) {
    const auto written = std::ranges::find(appended_, file.span.first, &Appended::first_key);
    if (written == appended_.end() || written->digest.size != file.size) continue;
    digests.emplace(file.name, written->digest);
  }
  return digests;
}

// Of all files that overlap the span. All are 0 if they cannot be read.
RunWriter::Totals RunWriter::totals_of(const KeySpan& span) const {
  const std::string end = span.last + '\0';
  const rocksdb::Range range(span.first, end);
  rocksdb::TablePropertiesCollection files;
  Totals totals;
  if (!db_.GetPropertiesOfTablesInRange(family_, &range, 1, &files).ok()) return totals;
  for (const auto& [name, file] : files) {
    totals.rows += file->num_entries - file->num_deletions;
    totals.erasures += file->num_deletions;
    totals.largest_file_bytes = std::max(totals.largest_file_bytes, file->raw_value_size);
  }
  return totals;
}

void RunWriter::compact(const KeySpan& span) const {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  const rocksdb::Slice first(span.first), last(span.last);
  db_.CompactRange(options, family_, &first, &last).PermitUncheckedError();
}

// The next export compacts the files that have ranges.
void RunWriter::tidy_up() const {
  for (const RunFile& file : files_) {
    if (file.holds != RunFile::Holds::erasures || !file.ranges.empty()) continue;
    const KeySpan span{.first = std::string(file.changes.front().key),
                       .last = std::string(file.changes.back().key)};
    const Totals totals = totals_of(span);
    if (totals.erasures > 0 && totals.erasures * 4 >= totals.rows) compact(span);
  }
  if (!appended_.empty()) merge_small_files();
}

// Otherwise each checkpoint with a single large payload would leave a file until that expires.
void RunWriter::merge_small_files() const {
  const std::uint64_t small_bytes = file_bytes_ / 8;
  const std::vector<StoredFile> all = stored_files();
  if (all.size() < small_files_merged) return;
  const auto newest = std::span(all).last(small_files_merged);
  if (std::ranges::max(newest, {}, &StoredFile::size).size >= small_bytes) return;
  const KeySpan span{.first = std::max(newest.front().span.first, run_.appended_from),
                     .last = newest.back().span.last};
  const Totals totals = totals_of(span);
  if (totals.rows > 0 && totals.largest_file_bytes < small_bytes) compact(span);
}

}  // namespace perdure::rocks
