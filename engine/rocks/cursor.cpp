#include "engine/rocks/cursor.h"

#include <rocksdb/db.h>

#include <mutex>

#include "engine/base/number.h"

namespace perdure::rocks {
namespace {

using Rows = std::vector<std::pair<std::string, std::string>>;

// These bound the time on the event loop, and what one scan adds to the block cache.
constexpr std::size_t few_rows_bytes = 16 << 10;
constexpr std::uint64_t few_rows_skipped = 256;

// Of the files that it reads.
std::uint64_t version_of(rocksdb::Iterator& rows) {
  std::string number;
  rows.GetProperty("rocksdb.iterator.super-version-number", &number).PermitUncheckedError();
  return number_in(number).value_or(0);
}

class BufferedCursor : public io::Cursor {
 public:
  explicit BufferedCursor(Rows rows) : rows_(std::move(rows)) {}

  Result<Rows> next(std::size_t bytes_max) override {
    Rows batch;
    for (std::size_t bytes = 0; next_ < rows_.size() && (batch.empty() || bytes < bytes_max);) {
      const auto& [key, value] = batch.emplace_back(std::move(rows_[next_++]));
      bytes += key.size() + value.size();
    }
    return batch;
  }

 private:
  Rows rows_;
  std::size_t next_ = 0;
};

class RocksCursor : public io::Cursor {
 public:
  RocksCursor(Offload& offload, Core& core, Core::Handle family, std::string_view to)
      : offload_(offload), core_(core), family_(family), to_(to), to_slice_(to_) {
    rows_ = iterator(/*heeds_tombstones=*/false);
  }

  std::uint64_t version() const { return version_of(*rows_); }
  void heed_tombstones() { beside_ = std::exchange(rows_, iterator(/*heeds_tombstones=*/true)); }
  void seek(std::string_view from) {
    rows_->Seek(slice_of(from));
    if (beside_) beside_->Seek(slice_of(from));
  }

  Result<Rows> next(std::size_t bytes_max) override {
    Result<Rows> batch;
    offload_.run([&] { batch = read(bytes_max); });
    return batch;
  }

 private:
  std::unique_ptr<rocksdb::Iterator> iterator(bool heeds_tombstones) {
    rocksdb::ReadOptions options;
    options.fill_cache = false;  // a long look must not push out what peeks live on
    options.iterate_upper_bound = &to_slice_;
    options.total_order_seek = true;
    options.ignore_range_deletions = !heeds_tombstones;
    return std::unique_ptr<rocksdb::Iterator>(core_.db().NewIterator(options, family_));
  }

  Result<Rows> read(std::size_t bytes_max) {
    Rows batch;
    for (std::size_t bytes = 0; rows_->Valid() && (batch.empty() || bytes < bytes_max);
         rows_->Next()) {
      batch.emplace_back(rows_->key().ToString(), rows_->value().ToString());
      bytes += batch.back().first.size() + batch.back().second.size();
    }
    if (!rows_->status().ok()) return std::unexpected(error_of(rows_->status(), "scan"));
    if (!beside_) return batch;
    const rocksdb::Slice reached = rows_->Valid() ? rows_->key() : to_slice_;
    while (beside_->Valid() && beside_->key().compare(reached) < 0) beside_->Next();
    if (!beside_->status().ok()) return std::unexpected(error_of(beside_->status(), "scan"));
    return batch;
  }

  Offload& offload_;
  Core& core_;
  const Core::Handle family_;
  const std::string to_;
  const rocksdb::Slice to_slice_;
  std::unique_ptr<rocksdb::Iterator> rows_, beside_;
};

}  // namespace

std::unique_ptr<io::Cursor> Cursors::open(Core::Handle family, std::string_view from,
                                          std::string_view to) {
  if (auto few = read_few(family, from, to, /*may_block=*/true)) return few;
  auto cursor = std::make_unique<RocksCursor>(offload_, core_, family, to);
  if (may_have_tombstones(family, cursor->version())) cursor->heed_tombstones();
  cursor->seek(from);
  return cursor;
}

std::unique_ptr<io::Cursor> Cursors::open_cached(Core::Handle family, std::string_view from,
                                                 std::string_view to) {
  return read_few(family, from, to, /*may_block=*/false);
}

// Also returns null after an error, which the ordinary cursor then meets and reports.
std::unique_ptr<io::Cursor> Cursors::read_few(Core::Handle family, std::string_view from,
                                              std::string_view to, bool may_block) {
  const ScannedPrefix prefix = core_.scanned_prefix();
  if (!prefix.covers(from) || !to.starts_with(from.substr(0, prefix.bytes))) return nullptr;
  const rocksdb::Slice end = slice_of(to);
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = &end;
  options.prefix_same_as_start = true;
  options.ignore_range_deletions = true;
  options.max_skippable_internal_keys = few_rows_skipped;
  if (!may_block) options.read_tier = rocksdb::kBlockCacheTier;
  const std::unique_ptr<rocksdb::Iterator> rows(core_.db().NewIterator(options, family));
  const std::uint64_t version = version_of(*rows);
  if (may_block ? may_have_tombstones(family, version) : !is_without_tombstones(version))
    return nullptr;
  Rows found;
  std::size_t bytes = 0;
  for (rows->Seek(slice_of(from)); rows->Valid(); rows->Next()) {
    bytes += rows->key().size() + rows->value().size();
    if (bytes > few_rows_bytes) return nullptr;
    found.emplace_back(rows->key().ToString(), rows->value().ToString());
  }
  if (!rows->status().ok()) return nullptr;
  return std::make_unique<BufferedCursor>(std::move(found));
}

bool Cursors::is_without_tombstones(std::uint64_t version) {
  const std::lock_guard guard(lock_);
  return version != 0 && version == without_;
}

// Only the current version can be looked at: what is seen counts if that is still the one asked
// for.
bool Cursors::may_have_tombstones(Core::Handle family, std::uint64_t version) {
  {
    const std::lock_guard guard(lock_);
    if (version == 0 || version == with_) return true;
    if (version == without_) return false;
  }
  const auto spans = core_.tombstone_spans(family);
  std::uint64_t current = 0;
  core_.db().GetIntProperty(family, "rocksdb.current-super-version-number", &current);
  const bool none = spans && spans->empty() && current == version;
  const std::lock_guard guard(lock_);
  (none ? without_ : with_) = version;
  return !none;
}

}  // namespace perdure::rocks
