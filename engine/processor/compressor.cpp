#include "engine/processor/compressor.h"

#include <algorithm>
#include <cstdint>

#include "engine/wire/compression.h"

namespace perdure::processor {
namespace {

// The size of a block, in percent of its payload's. LZ4 makes a tiny one faster than the payload
// could be copied to the log and the tables.
constexpr std::size_t tiny_block_percent = 25;
constexpr std::size_t sample_bytes = 4 << 10;
constexpr std::size_t repetition_sample_bytes = 512;  // enough to recognise a tiny block

constexpr Duration slow_commit_per_byte = std::chrono::nanoseconds(10);  // LZ4 takes 3 for prose.
constexpr Duration idle_window = std::chrono::milliseconds(50);
constexpr int idle_percent_min = 20;

}  // namespace

std::optional<std::string> Compressor::compress(std::string_view payload) {
  const bool may_take_time = has_idle_time() && is_log_slow_;
  const std::size_t percent = may_take_time ? useful_block_percent : tiny_block_percent;
  const std::size_t size = may_take_time ? sample_bytes : repetition_sample_bytes;
  if (payload.size() > 2 * size) {
    const std::string_view sample = payload.substr((payload.size() - size) / 2, size);
    if (wire::compress(sample).size() * 100 > size * percent) return std::nullopt;
  }
  std::string block = wire::compress(payload);
  if (block.size() * 100 > payload.size() * useful_block_percent) return std::nullopt;
  return block;
}

void Compressor::committed(std::size_t bytes, Duration took) {
  is_log_slow_ = took > slow_commit_per_byte * static_cast<std::int64_t>(bytes);
}

bool Compressor::has_idle_time() {
  const Duration passed = clock_.steady() - since_;
  if (passed < idle_window) return was_idle_;
  was_idle_ = clock_.idle() - idle_then_ >= passed / 100 * idle_percent_min;
  since_ = clock_.steady();
  idle_then_ = clock_.idle();
  return was_idle_;
}

}  // namespace perdure::processor
