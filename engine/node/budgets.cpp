#include "engine/node/budgets.h"

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace perdure::node {
namespace {

// Lowers `limit` to `affordable`, but not below `least`.
template <class Int>
void lower_limit(Int& limit, std::uint64_t affordable, std::uint64_t least) {
  limit = static_cast<Int>(std::min<std::uint64_t>(limit, std::max(affordable, least)));
}

}  // namespace

wal::Options within_budget(wal::Options options, const Budgets& budgets, std::size_t streams) {
  if (!budgets.log_bytes) return options;
  const std::uint64_t bytes = *budgets.log_bytes / std::max<std::size_t>(streams, 1);
  constexpr std::uint64_t batch_bytes_min = 1 << 20;
  lower_limit(options.batch_bytes_max, bytes / 12, batch_bytes_min);
  lower_limit(options.memory_bytes, bytes / 3, options.batch_bytes_max);
  lower_limit(options.unsynced_bytes_max, bytes / 3, std::uint64_t{2} * options.batch_bytes_max);
  lower_limit(options.read_windows, bytes / 4 / options.read_window_bytes, 2);
  return options;
}

processor::Bounds within_budget(processor::Bounds bounds, const Budgets& budgets,
                                std::size_t partitions) {
  constexpr std::uint64_t generations = 4;  // two for the records to apply, and two for the reader
  constexpr std::uint64_t pins_bytes_min = 16 << 10, pinned_record_cost = 512;
  constexpr std::uint64_t append_bytes_min = 1 << 20;
  // Partitions are seldom all busy, and the WAL bounds their unsynced appends together.
  constexpr std::size_t busy_partitions = 4;
  partitions = std::max<std::size_t>(partitions, 1);
  if (budgets.pinned_rows_bytes) {
    const std::uint64_t bytes = *budgets.pinned_rows_bytes / partitions / generations;
    lower_limit(bounds.window_bytes, bytes, pins_bytes_min);
    lower_limit(bounds.reader_bytes, bytes, pins_bytes_min);
    lower_limit(bounds.window_records, bytes / pinned_record_cost,
                pins_bytes_min / pinned_record_cost);
  }
  if (budgets.log_bytes) {
    lower_limit(bounds.append_bytes, *budgets.log_bytes / std::min(partitions, busy_partitions),
                append_bytes_min);
  }
  return bounds;
}

// A result exists as values and as text, and aggregates may hold half as much as the heap.
query::Options query_options(const Budgets& budgets) {
  constexpr std::uint64_t mebibyte = 1 << 20, running_query_cost = 8 * mebibyte;
  query::Options options;
  lower_limit(options.heap_bytes_max, budgets.queries_bytes / 2, 4 * mebibyte);
  lower_limit(options.answer_bytes_max, budgets.queries_bytes / 8 / mebibyte * mebibyte, mebibyte);
  lower_limit(options.running_max, budgets.queries_bytes / running_query_cost, 4);
  return options;
}

Duration checkpointer_pause(const Options& options) {
  constexpr std::uint64_t fastest_bytes_per_ms = 256 << 10;
  std::uint64_t pause_ms = 200;
  if (options.memory) lower_limit(pause_ms, options.dirty_bytes_max / fastest_bytes_per_ms, 10);
  return std::chrono::milliseconds(pause_ms);
}

bool is_backlog_full(const Budgets& budgets, std::size_t backlog, bool is_send) {
  if (!budgets.backlog_max) return false;
  return backlog >= *budgets.backlog_max - (is_send ? *budgets.backlog_max / 8 : 0);
}

}  // namespace perdure::node
