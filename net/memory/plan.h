// Divides the setting `memory` into the limits of every cache, queue and buffer.
//
//     memory = fixed part (code, threads) + shares, each a percentage of the rest
//
// A share becomes one or more limits, by the cost of one item. No limit exceeds the engine's own
// default, except the block cache; what a share cannot use stays spare. The division does no I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/node/options.h"

namespace perdure::net {

// The settings that override a share, if they were given.
struct MemoryOverrides {
  std::optional<std::uint64_t> request_bytes_max = {};
  std::optional<std::uint64_t> dirty_bytes_max = {};
  std::optional<std::uint64_t> concurrent_requests_max = {};
  std::optional<std::uint64_t> concurrent_invocations_max = {};
};

struct MemoryShare {
  std::string_view name;
  std::uint64_t bytes = 0;  // of all shards together
};

struct MemoryPlan {
  std::uint64_t total_bytes = 0;
  // They add up to `total_bytes`, or to more if overrides ask for more. The last one is "spare".
  std::vector<MemoryShare> shares;

  // These three are of the process.
  std::uint64_t block_cache_bytes = 0;
  std::uint32_t table_files_max = 0;
  std::uint64_t request_bytes_max = 0;

  // These are of one shard.
  std::uint64_t dirty_bytes_max = 0;
  std::uint32_t concurrent_requests_max = 0;
  std::uint32_t concurrent_invocations_max = 0;
  std::uint32_t connections_max = 0;
  std::uint64_t stream_buffer_bytes = 0;  // of one request that the ingress has not read yet
  node::Budgets budgets;

  std::uint64_t shared_out_bytes() const;  // the sum of the shares
};

inline constexpr std::uint64_t memory_min = std::uint64_t{128} << 20;
std::uint64_t memory_min_for_shards(std::uint32_t shards);
// The least memory in which a request of this size can pass through the server.
std::uint64_t memory_min_for_request(std::uint64_t request_bytes, std::uint32_t shards);

// `total_bytes` must be at least memory_min_for_shards(shards).
MemoryPlan divide_memory(std::uint64_t total_bytes, std::uint32_t shards,
                         const MemoryOverrides& overrides = {});

}  // namespace perdure::net
