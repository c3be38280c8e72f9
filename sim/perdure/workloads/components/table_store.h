// The scenario `table_store`: writes, prefetches, scans and checkpoints race on a few keys of one
// tables::Store. In a whole server, they rarely meet on one row.
//
//     store-read         a read returns the current row, or one that it had during the read
//     store-scan         a scan returns the rows of one instant at which it was being opened
//     store-checkpoint   a restart finds the last completed checkpoint, or the one in progress
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict table_store(const Config& config);

}  // namespace perdure::sim
