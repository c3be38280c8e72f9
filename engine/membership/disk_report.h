// What a node gossips about its disk. engine/cluster/disk_space.h decides it.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/wire/codec.h"

namespace perdure::membership {

enum class DiskLevel : std::uint8_t {
  ok = 0,
  low = 1,       // a warning
  full = 2,      // New work is refused.
  critical = 3,  // The steps of running handlers wait too.
};

constexpr std::string_view name_of(DiskLevel level) {
  switch (level) {
    case DiskLevel::ok: return "ok";
    case DiskLevel::low: return "low";
    case DiskLevel::full: return "full";
    case DiskLevel::critical: return "critical";
  }
  return "unknown";
}

struct DiskReport {
  DiskLevel level = DiskLevel::ok;
  std::uint64_t spare_kib = 0;  // that it can take before it is low
  std::uint64_t largest_replica_kib = 0;
  // Present while the untrimmed log threatens to fill the disk: what the disk can take once that
  // log is trimmed.
  std::optional<std::uint64_t> spare_after_trim_kib = {};
  static constexpr auto fields =
      wire::list(wire::field(1, "level", &DiskReport::level),
                 wire::field(2, "spare_kib", &DiskReport::spare_kib),
                 wire::field(3, "largest_replica_kib", &DiskReport::largest_replica_kib),
                 wire::field(4, "spare_after_trim_kib", &DiskReport::spare_after_trim_kib));
};

}  // namespace perdure::membership
