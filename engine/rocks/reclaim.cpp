// Compacts on demand. RocksDB itself compacts only as files arrive, and none do on a full disk or
// an idle server.
#include <rocksdb/db.h>
#include <rocksdb/experimental.h>

#include <algorithm>

#include "engine/rocks/core.h"
#include "engine/rocks/run_layout.h"

namespace perdure::rocks {
namespace {

// A row can be obsolete only where two files overlap. The span has a key of each of two such files,
// because a manual compaction skips the levels that have no key in its range.
std::optional<KeySpan> first_overlap(const rocksdb::ColumnFamilyMetaData& metadata) {
  std::vector<const rocksdb::SstFileMetaData*> files;
  for (const rocksdb::LevelMetaData& level : metadata.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) files.push_back(&file);
  }
  std::ranges::stable_sort(files, {}, &rocksdb::SstFileMetaData::smallestkey);
  const auto found = std::ranges::adjacent_find(files, [](const auto* first, const auto* second) {
    return second->smallestkey <= first->largestkey;
  });
  if (found == files.end()) return std::nullopt;
  return KeySpan{.first = (*found)->smallestkey, .last = (*std::next(found))->smallestkey};
}

}  // namespace

Result<bool> Core::reclaim(Handle family) {
  if (const auto fatal = broken()) return std::unexpected(*fatal);
  rocksdb::ColumnFamilyMetaData metadata;
  db_->GetColumnFamilyMetaData(family, &metadata);
  const std::optional<KeySpan> span = first_overlap(metadata);
  if (!span) return false;

  const auto before = live_files(family);
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  const rocksdb::Slice first(span->first), last(span->last);
  const rocksdb::Status status = db_->CompactRange(options, family, &first, &last);
  if (!status.ok()) return std::unexpected(error_of(status, "cannot compact the tables"));
  return live_files(family) != before;
}

// With `ttl`, RocksDB moves a file down to the last level once its oldest part has that age. It
// looks for such files only when something changes, and a suggestion for no file counts as that.
Result<void> Core::compact_older_than(Handle family, std::chrono::seconds age) {
  if (const auto fatal = broken()) return std::unexpected(*fatal);
  const auto ttl = static_cast<std::uint64_t>(std::max<std::int64_t>(age.count(), 1));
  rocksdb::Status status;
  if (db_->GetOptions(family).ttl != ttl)
    status = db_->SetOptions(family, {{"ttl", std::to_string(ttl)}});
  const rocksdb::Slice beyond_all_keys("\xff\xff");
  if (status.ok()) {
    status = rocksdb::experimental::SuggestCompactRange(db_.get(), family, &beyond_all_keys,
                                                        &beyond_all_keys);
  }
  if (!status.ok()) return std::unexpected(error_of(status, "cannot schedule a compaction"));
  return {};
}

}  // namespace perdure::rocks
