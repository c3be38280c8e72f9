#include "engine/processor/indexer.h"

#include <algorithm>
#include <tuple>

#include "engine/base/knob.h"
#include "engine/io/trace.h"
#include "engine/tables/scan.h"
#include "engine/wire/features.h"

namespace perdure::processor {
namespace {

// The back-fill rests after each record, for a multiple of the time that the record took. That time
// grows with the load of the shard, so the partitions of a shard slow each other down.
constexpr Duration indexer_pause = std::chrono::milliseconds(50);
constexpr Duration indexer_pause_max = std::chrono::seconds(2);
constexpr int indexer_rest_factor = 9;
// Every replica holds the rows that a record names in memory, and each may have a large result.
constexpr std::size_t index_fill_bytes = 1 << 20;

// The one field of a CompletedRow that the back-fill needs.
struct CompletionTime {
  WallTime at;
  static constexpr auto fields = wire::list(wire::field(2, "completed_at", &CompletionTime::at));
};

}  // namespace

Indexer::Indexer(io::World& world, tables::Store& store, Proposer& proposer, const Bounds& bounds,
                 const tables::PartitionRow& partition)
    : world_(world),
      store_(store),
      proposer_(proposer),
      bounds_(bounds),
      partition_(partition.partition),
      is_enabled_(partition.features >= wire::release_4),
      was_filled_(partition.is_indexed),
      filled_through_(partition.indexed_through),
      tail_filled_(world.fibers) {}

void Indexer::tail_grew(std::size_t bytes) {
  if (bytes == 0 || bytes < bounds_.index_tail_bytes || is_tail_full_) return;
  is_tail_full_ = true;
  tail_filled_.notify_all();
}

Result<void> Indexer::run() {
  CHECK(is_enabled_);
  if (!was_filled_) TRY_VOID(back_fill());
  while (true) {
    while (!is_tail_full_) TRY_VOID(tail_filled_.wait());
    TRY_VOID(seal({}));
  }
}

Result<void> Indexer::back_fill() {
  std::uint64_t named = 0;
  while (true) {
    const Result<Batch> batch = read_batch();
    if (!batch && batch.error().code != Code::retry_later) return std::unexpected(batch.error());
    if (!batch) {
      TRY_VOID(pause());
      continue;
    }
    if (batch->last_key.empty()) break;
    for (const wire::SealIndex& record : batch->records) {
      TRY_VOID(wait_while_paused(proposer_, world_.fibers));
      const Instant start = world_.fibers.now();
      TRY_VOID(seal(record));
      named += record.older.size();
      TRY_VOID(pause((world_.fibers.now() - start) * indexer_rest_factor));
    }
    filled_through_ = batch->last_key;
  }
  TRY_VOID(wait_while_paused(proposer_, world_.fibers));
  TRY_VOID(seal({.is_filled = true}));
  if (named > 0) {
    world_.trace.event(io::Level::info, "processor.index.back_filled",
                       {{"partition", partition_.raw()}, {"invocations", named}});
  }
  return {};
}

Result<Indexer::Batch> Indexer::read_batch() {
  tables::KeyRange range = tables::all_of(tables::Kind::completed);
  if (!filled_through_.empty()) range.from = filled_through_ + '\0';
  TRY(scan, store_.scan(range.from, range.to));
  std::vector<std::tuple<tables::Bucket, WallTime, wire::InvocationId, std::size_t>> found;
  Batch batch;
  while (found.size() < bounds_.index_fill_sorted) {
    const Result<tables::Scan::Rows> rows = scan->next(bounds_.scan_bytes);
    if (!rows) return std::unexpected(rows.error());
    if (rows->empty()) break;
    for (const auto& [key, value] : *rows) {
      TRY(completed, wire::decode<CompletionTime>(value));
      const tables::InBucket place = tables::in_bucket(key);
      found.emplace_back(place.bucket, completed.at, place.id, value.size());
    }
    batch.last_key = rows->back().first;
  }
  std::ranges::sort(found);
  std::size_t bytes = 0;
  for (const auto& [bucket, at, id, size] : found) {
    if (batch.records.empty() || batch.records.back().older.size() >= bounds_.index_fill_batch ||
        bytes >= knob("processor.index_fill_bytes", index_fill_bytes)) {
      batch.records.emplace_back();
      bytes = 0;
    }
    batch.records.back().older.push_back(id);
    bytes += size;
  }
  if (!batch.records.empty()) batch.records.back().filled_through = batch.last_key;
  return batch;
}

// Entries that are applied before the record are sealed by it, so they ask for no further one.
Result<void> Indexer::seal(const wire::SealIndex& command) {
  while (true) {
    std::vector<wire::Command> commands;
    commands.push_back({.body = command});
    const Result<Lsn> lsn = proposer_.propose(std::move(commands));
    if (!lsn && lsn.error().code != Code::retry_later) return std::unexpected(lsn.error());
    if (lsn) {
      TRY_VOID(proposer_.wait_applied(*lsn));
      is_tail_full_ = false;
      return {};
    }
    TRY_VOID(pause());
  }
}

Result<void> Indexer::pause(Duration wanted) {
  return world_.fibers.sleep_until(world_.fibers.now() +
                                   std::clamp(wanted, indexer_pause, indexer_pause_max));
}

}  // namespace perdure::processor
