// The scenario "backup": a cluster backs itself up under faults, and another is restored from it.
//
//     form ─► chaos: requests, restore points ─► restore begins ─► chaos goes on ─► heal ─► audit
//
// When the restore begins, the original usually loses every disk. Otherwise it keeps running, and
// keeps writing to the bucket and deleting from it. The restored cluster uses the same bucket.
//
// Besides those of bucket_checker.h and transfers.h, it has these checks:
//
//     restore-equals-point   the restored cluster begins at a recent enough point of the original
//     restore-paused         with --start-paused, nothing starts, expires or is back-filled
//     old-copy               an old copy of a single server reports the loss, and writes nothing
//     backup-gap             below the backlog limit, the log is not trimmed before it is archived
//     backup-garbage         in the end, the bucket holds nothing that no point needs
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

Verdict backup_and_restore(const Config& config);

}  // namespace perdure::sim
