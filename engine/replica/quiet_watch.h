// Finds the partitions that have fallen quiet with much log behind their last checkpoint. A
// checkpoint then disturbs nobody, and a restart need not replay the end of a burst.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "engine/tables/checkpoint.h"

namespace perdure::replica {

class QuietWatch {
 public:
  // While a partition has dirty rows, look() is needed this often.
  static constexpr Duration look_period = std::chrono::seconds(1);

  explicit QuietWatch(const tables::CheckpointOptions& options)
      : log_bytes_min_(options.log_bytes_max / 64) {}

  std::vector<PartitionId> look(std::span<const tables::Dirt> all, Instant now) {
    std::vector<PartitionId> quiet;
    std::map<PartitionId, Seen> seen;
    for (const tables::Dirt& dirt : all) {
      if (dirt.dirty_bytes == 0 || dirt.log_bytes < log_bytes_min_) continue;
      const auto before = seen_.find(dirt.partition);
      const bool has_grown = before == seen_.end() || before->second.log_bytes != dirt.log_bytes;
      const Instant since = has_grown ? now : before->second.since;
      seen[dirt.partition] = {.log_bytes = dirt.log_bytes, .since = since};
      if (now - since >= look_period) quiet.push_back(dirt.partition);
    }
    seen_.swap(seen);
    return quiet;
  }

 private:
  struct Seen {
    std::uint64_t log_bytes = 0;
    Instant since;
  };

  std::uint64_t log_bytes_min_;
  std::map<PartitionId, Seen> seen_;
};

}  // namespace perdure::replica
