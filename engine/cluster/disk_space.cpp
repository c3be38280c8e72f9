#include "engine/cluster/disk_space.h"

#include <algorithm>

#include "engine/base/check.h"

namespace perdure::cluster {
namespace {

// A compaction may rewrite all of a small replica. A large one is compacted in steps.
constexpr std::uint64_t compaction_bytes_per_shard_max = std::uint64_t{512} << 20;
constexpr std::uint64_t compaction_bytes_max = std::uint64_t{2} << 30;
// The current one, the next, a spare, and one for the records that are not trimmed yet.
constexpr std::uint64_t whole_segments_per_shard = 4;
constexpr std::uint64_t fast_bytes_per_millisecond = 1 << 20;

}  // namespace

Duration DiskSpace::poll_interval() const {
  return std::chrono::milliseconds(
      std::clamp<std::uint64_t>(bytes_until_full() / fast_bytes_per_millisecond, 25, 1000));
}

DiskSpace assess_disk(const DiskFacts& facts) {
  CHECK(!facts.shards.empty());
  DiskSpace space{.free_bytes = facts.free_bytes,
                  .floor_bytes = (2 * facts.shards.size() + 4) * facts.small_segment_bytes};
  std::uint64_t compaction = 0, stored = 0, largest = 0, log_bytes = 0;
  for (const DiskUse& shard : facts.shards) {
    space.dirty_bytes += shard.dirty_bytes;
    stored += shard.stored_bytes;
    log_bytes += shard.log_bytes;
    compaction += std::min(shard.largest_replica_bytes, compaction_bytes_per_shard_max);
    largest = std::max(largest, shard.largest_replica_bytes);
  }
  const std::uint64_t critical = space.floor_bytes + std::min(compaction, compaction_bytes_max);
  const std::uint64_t full = critical + space.floor_bytes;
  const std::uint64_t low = std::max(2 * full, (stored + facts.free_bytes) / 10);
  const std::uint64_t available = facts.free_bytes - std::min(facts.free_bytes, space.dirty_bytes);

  // Without hysteresis, the level would change with each log segment that comes or goes.
  const auto hysteresis = [&](DiskLevel level) {
    return facts.level >= level ? space.floor_bytes / 2 : 0;
  };
  space.reserve_bytes = space.dirty_bytes + full + hysteresis(DiskLevel::full);
  DiskLevel level = DiskLevel::ok;
  if (available < low + hysteresis(DiskLevel::low)) level = DiskLevel::low;
  if (facts.free_bytes < space.reserve_bytes) level = DiskLevel::full;
  if (available < critical) level = DiskLevel::critical;

  space.report = {.level = level,
                  .spare_kib = (available - std::min(available, low)) >> 10,
                  .largest_replica_kib = largest >> 10};
  // The log has taken a third of its space. The rest lasts while an absent replica is replaced.
  if (2 * log_bytes > std::max(space.bytes_until_full(), space.floor_bytes))
    space.report.spare_after_trim_kib = ((space.bytes_until_full() + log_bytes) / 2) >> 10;
  space.is_tight = space.bytes_until_full() <
                   whole_segments_per_shard * facts.shards.size() * facts.whole_segment_bytes;
  IMPLIES(space.is_full(), space.is_tight && space.report.spare_kib == 0);
  IMPLIES(!space.is_full(), space.fits(space.floor_bytes));
  return space;
}

DiskLevel fullest_needed(std::vector<DiskLevel> levels, std::size_t copies) {
  CHECK(copies > 0);
  if (levels.empty()) return DiskLevel::ok;
  std::ranges::sort(levels);
  return levels[std::min(copies, levels.size()) - 1];
}

}  // namespace perdure::cluster
