// sim/perdure/check/durable_snapshots.h
//
// The snapshots of a partition that a power loss could not take:
//
//     snapshots/3/<lsn>-<n>/manifest     is on the disk, and so is all that it names,
//                          /rows/...     which is all that there is
//
// Looked up on the disk, not asked: one whose rows come after its manifest is none.
#pragma once

#include <vector>

#include "engine/base/ids.h"
#include "sim/framework/disk/disk_store.h"

namespace perdure::sim {

// How far they go, the oldest first.
std::vector<Lsn> durable_snapshots(const DiskStore& disk, PartitionId partition);

}  // namespace perdure::sim
