// How many further replicas each disk can take. Placement does not know the size of a replica, so
// every one counts as the largest in the cluster.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "engine/base/ids.h"
#include "engine/membership/disk_report.h"

namespace perdure::cluster {

// `replaces_node`: an overdue node's replicas are being replaced, after which the log that is kept
// for that node is trimmed.
inline std::map<NodeId, std::int64_t> replicas_that_fit(
    const std::map<NodeId, membership::DiskReport>& disks, bool replaces_node) {
  std::uint64_t largest_kib = 1;
  for (const auto& [node, disk] : disks)
    largest_kib = std::max(largest_kib, disk.largest_replica_kib);
  std::map<NodeId, std::int64_t> fitting;
  for (const auto& [node, disk] : disks) {
    std::uint64_t spare_kib = disk.spare_kib;
    // That log would fill the disk in any case, and most replicas are smaller than the largest.
    if (replaces_node && disk.spare_after_trim_kib)
      spare_kib = std::max({spare_kib, *disk.spare_after_trim_kib, largest_kib});
    fitting[node] = static_cast<std::int64_t>(spare_kib / largest_kib);
  }
  return fitting;
}

}  // namespace perdure::cluster
