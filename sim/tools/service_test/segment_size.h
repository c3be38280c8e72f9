// sim/tools/service_test/segment_size.h
//
// A WAL segment limits the size of a record. Filling segments of the server's default size with
// zeros would cost more than the rest of a run, so a cluster starts with small ones. Its nodes
// restart with larger ones when a message needs that.
#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/wal/wal.h"

namespace perdure::sim::service_test {

inline constexpr std::uint64_t segment_bytes_min = 1u << 20, segment_bytes_max = 64u << 20;

// For messages of at most `largest` bytes each, of which one attempt sends `total` bytes.
constexpr std::uint64_t segment_bytes_for(std::uint64_t largest, std::uint64_t total) {
  // A record holds up to 64 messages between partitions. A batch ends before it exceeds the margin.
  constexpr std::uint64_t batch_max = 64, margin = 4u << 20, overhead = 512;
  const std::uint64_t record =
      std::min(std::max(batch_max * (largest + overhead), 2 * total), largest + margin);
  if (record <= wal::record_bytes_max_of(segment_bytes_min)) return segment_bytes_min;
  std::uint64_t bytes = 8 * segment_bytes_min;
  while (bytes < segment_bytes_max && record > wal::record_bytes_max_of(bytes)) bytes *= 2;
  return bytes;
}

}  // namespace perdure::sim::service_test
