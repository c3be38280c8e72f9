#include "engine/rocks/erased_ranges.h"

#include <rocksdb/db.h>

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "engine/base/probe.h"
#include "engine/rocks/core.h"

namespace perdure::rocks {
namespace {

constexpr std::size_t small_range_bytes = 1 << 20;
constexpr std::uint64_t skipped_rows_max = 4096;  // of erased ones, in a row

// Appends the keys from the iterator's position to its end. Returns false, and appends nothing, if
// they are too many or cannot be read.
bool collect_keys(rocksdb::Iterator& rows, std::size_t rows_max, std::deque<std::string>& keys) {
  const std::size_t before = keys.size();
  std::size_t bytes = 0;
  for (; rows.Valid() && keys.size() - before < rows_max && bytes < small_range_bytes;
       rows.Next()) {
    keys.push_back(rows.key().ToString());
    bytes += rows.key().size() + rows.value().size();
  }
  if (!rows.Valid() && rows.status().ok()) return true;
  keys.resize(before);
  return false;
}

}  // namespace

io::Run without_small_ranges(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                             const io::Run& run, std::size_t rows_max,
                             std::deque<std::string>& keys) {
  rocksdb::Slice end;
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = &end;
  options.fill_cache = false;
  options.total_order_seek = true;
  options.max_skippable_internal_keys = skipped_rows_max;
  // Among range tombstones, RocksDB 7.8 may skip a block that it cannot read and report nothing.
  options.ignore_range_deletions = true;

  io::Run result{.erase_ranges = {}, .changes = {}, .appended_from = run.appended_from};
  std::unique_ptr<rocksdb::Iterator> rows;
  for (const io::EraseRange& range : run.erase_ranges) {
    const bool is_appended = !run.appended_from.empty() && range.to > run.appended_from;
    if (!is_appended) {
      end = slice_of(range.to);
      if (!rows) rows.reset(db.NewIterator(options, family));
      rows->Seek(slice_of(range.from));
      if (collect_keys(*rows, rows_max, keys)) continue;
      rows.reset();  // It may have failed.
    }
    result.erase_ranges.push_back(range);
  }
  PROBE_IF(!keys.empty(), "rocks.range_erased_by_rows");

  std::vector<io::Change> erasures;
  erasures.reserve(keys.size());
  for (const std::string& key : keys) erasures.push_back({.key = key, .value = std::nullopt});
  // For a key that is in both, the union takes the run's own change.
  result.changes.reserve(run.changes.size() + erasures.size());
  std::ranges::set_union(run.changes, erasures, std::back_inserter(result.changes), {},
                         &io::Change::key, &io::Change::key);
  return result;
}

std::vector<KeySpan> join_neighbours(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                                     std::vector<KeySpan> spans, std::uint64_t gap_bytes) {
  std::ranges::stable_sort(spans, {}, &KeySpan::first);
  std::vector<KeySpan> joined;
  for (KeySpan& span : spans) {
    const bool is_apart =
        joined.empty() ||
        (joined.back().last < span.first &&
         stored_bytes_of(db, family, {.from = joined.back().last, .to = span.first}) >= gap_bytes);
    if (is_apart) {
      joined.push_back(std::move(span));
    } else {
      joined.back().last = std::max(joined.back().last, span.last);
    }
  }
  return joined;
}

std::uint64_t stored_bytes_of(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                              const io::EraseRange& range) {
  const rocksdb::Range asked(slice_of(range.from), slice_of(range.to));
  std::uint64_t bytes = 0;
  rocksdb::SizeApproximationOptions options;
  options.include_files = true;
  return db.GetApproximateSizes(options, family, &asked, 1, &bytes).ok() ? bytes : 0;
}

}  // namespace perdure::rocks
