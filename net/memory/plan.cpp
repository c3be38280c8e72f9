#include "net/memory/plan.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/io/http.h"
#include "engine/rocks/database.h"

namespace perdure::net {
namespace {

constexpr std::uint64_t one_kib = 1 << 10, one_mib = 1 << 20;

constexpr std::uint64_t process_fixed_bytes = 32 * one_mib;
constexpr std::uint64_t shard_fixed_bytes = 4 * one_mib;
constexpr std::uint64_t shard_bytes_min = 16 * one_mib;
constexpr std::uint32_t shards_in_memory_min = 2;

// The cost of one item, including its fiber's stack.
constexpr std::uint64_t open_table_cost = 8 * one_kib;
constexpr std::uint64_t request_cost = 32 * one_kib;
constexpr std::uint64_t connection_cost = 20 * one_kib;
constexpr std::uint64_t attempt_cost = 32 * one_kib;
constexpr std::uint64_t queued_invocation_cost = 512;
// A shard refuses new work when its dirty rows reach this multiple of `dirty-bytes-max`.
constexpr std::uint64_t dirty_multiple = 4;
// A message exists many times at once: as body, record, log frame, rows, table block and response.
// The default limit leaves room for those beside full caches, and the highest needs them half full.
constexpr std::uint64_t default_request_divisor = 48, largest_request_divisor = 24;

std::uint64_t fixed_memory(std::uint32_t shards) {
  return process_fixed_bytes + shards * shard_fixed_bytes;
}

// Gives out percentages of what remains after the fixed part, and records what is taken.
class MemoryDivider {
 public:
  MemoryDivider(MemoryPlan& plan, std::uint32_t shards)
      : plan_(plan), shards_(shards), rest_(plan.total_bytes - fixed_memory(shards)) {
    take("fixed", fixed_memory(shards));
  }

  std::uint64_t rest() const { return rest_; }
  std::uint64_t of_process(std::uint64_t percent) const { return rest_ / 100 * percent; }
  std::uint64_t of_shard(std::uint64_t percent) const { return of_process(percent) / shards_; }
  void take(std::string_view name, std::uint64_t bytes) { plan_.shares.push_back({name, bytes}); }
  void take_per_shard(std::string_view name, std::uint64_t bytes) { take(name, bytes * shards_); }

 private:
  MemoryPlan& plan_;
  const std::uint32_t shards_;
  const std::uint64_t rest_;
};

std::uint32_t affordable_items(std::uint64_t bytes, std::uint64_t cost, std::uint64_t most) {
  return static_cast<std::uint32_t>(std::min(bytes / cost, most));
}

std::uint64_t whole_mebibytes(std::uint64_t bytes) {
  return std::max(bytes / one_mib * one_mib, one_mib);
}

void divide_for_storage(MemoryPlan& plan, MemoryDivider& divider, const MemoryOverrides& given) {
  const node::Options most;
  node::Budgets& budgets = plan.budgets;

  plan.block_cache_bytes = divider.of_process(14);
  divider.take("block_cache", plan.block_cache_bytes);

  plan.table_files_max =
      affordable_items(divider.of_process(3), open_table_cost,
                       static_cast<std::uint64_t>(rocks::Options().open_files_max));
  divider.take("open_tables", plan.table_files_max * open_table_cost);

  plan.dirty_bytes_max = given.dirty_bytes_max.value_or(
      std::min(divider.of_shard(18) / dirty_multiple / one_kib * one_kib, most.dirty_bytes_max));
  divider.take_per_shard("dirty_rows", plan.dirty_bytes_max * dirty_multiple);

  budgets.pinned_rows_bytes = divider.of_shard(4);
  divider.take_per_shard("pinned_rows", *budgets.pinned_rows_bytes);

  budgets.log_bytes = divider.of_shard(6);
  divider.take_per_shard("log", *budgets.log_bytes);
}

void divide_for_work(MemoryPlan& plan, MemoryDivider& divider, const MemoryOverrides& given) {
  const node::Options most;
  const io::HttpLimits http;
  node::Budgets& budgets = plan.budgets;

  const std::uint64_t for_requests = divider.of_shard(10);
  plan.concurrent_requests_max = static_cast<std::uint32_t>(given.concurrent_requests_max.value_or(
      affordable_items(for_requests, request_cost, most.concurrent_requests_max)));
  budgets.request_bodies_bytes =
      std::min(for_requests / 2 + plan.request_bytes_max, most.budgets.request_bodies_bytes);
  divider.take_per_shard("requests", plan.concurrent_requests_max * request_cost);

  // Over HTTP/1.1, each request needs a connection.
  plan.connections_max =
      std::max(affordable_items(divider.of_shard(10), connection_cost, http.connections),
               std::min(plan.concurrent_requests_max, http.connections));
  plan.stream_buffer_bytes =
      std::clamp<std::uint64_t>(for_requests / 256, 64 * one_kib, http.body_buffer_bytes);
  divider.take_per_shard("connections", plan.connections_max * connection_cost);

  budgets.attempts_bytes = std::max(std::min(divider.of_shard(10), most.budgets.attempts_bytes),
                                    given.concurrent_invocations_max.value_or(0) * attempt_cost);
  plan.concurrent_invocations_max =
      static_cast<std::uint32_t>(given.concurrent_invocations_max.value_or(
          affordable_items(budgets.attempts_bytes, attempt_cost, most.concurrent_invocations_max)));
  divider.take_per_shard("attempts", budgets.attempts_bytes);

  budgets.backlog_max = divider.of_shard(10) / queued_invocation_cost;
  divider.take_per_shard("backlog", *budgets.backlog_max * queued_invocation_cost);

  budgets.queries_bytes = std::min(divider.of_process(8), most.budgets.queries_bytes);
  divider.take("queries", budgets.queries_bytes);
}

}  // namespace

std::uint64_t MemoryPlan::shared_out_bytes() const {
  std::uint64_t sum = 0;
  for (const MemoryShare& share : shares) sum += share.bytes;
  return sum;
}

std::uint64_t memory_min_for_shards(std::uint32_t shards) {
  return memory_min + (shards - std::min(shards, shards_in_memory_min)) * shard_bytes_min;
}

std::uint64_t memory_min_for_request(std::uint64_t request_bytes, std::uint32_t shards) {
  return whole_mebibytes(fixed_memory(shards) + request_bytes * largest_request_divisor + one_mib -
                         1);
}

MemoryPlan divide_memory(std::uint64_t total_bytes, std::uint32_t shards,
                         const MemoryOverrides& overrides) {
  CHECK(shards > 0);
  CHECK(total_bytes >= memory_min_for_shards(shards));
  MemoryPlan plan;
  plan.total_bytes = total_bytes;
  MemoryDivider divider(plan, shards);
  plan.request_bytes_max = overrides.request_bytes_max.value_or(
      std::min<std::uint64_t>(whole_mebibytes(divider.rest() / default_request_divisor),
                              node::Options().request_bytes_max));
  divide_for_storage(plan, divider, overrides);
  divide_for_work(plan, divider, overrides);
  divider.take("spare", total_bytes - std::min(total_bytes, plan.shared_out_bytes()));
  return plan;
}

}  // namespace perdure::net
