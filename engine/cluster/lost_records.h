// Decides whether a node holds acknowledged records that its cluster has lost, and whether it may
// go on. engine/node/rollback_watch.h does the I/O.
//
// A leader's own records say how far it had applied the log, and it applies only what is committed.
// If a later loglet begins at or before that LSN, the cluster has replaced committed records.
//
// Fixtures: tests/engine/cluster/write_marks.
#pragma once

#include <optional>

#include "engine/base/ids.h"
#include "engine/log/chain.h"

namespace perdure::cluster {

struct LostRecords {
  LogletId loglet;
  Epoch epoch;      // of the leader that wrote them
  Lsn first, last;  // More may be lost after `last`.
};

// Whether the chain still counts all of a loglet up to `last`. If so, no record needs to be read.
bool is_within(const log::Chain& chain, LogletId loglet, Offset last);

// The leader of `epoch` wrote to `loglet` when it had applied the log through `applied`.
std::optional<LostRecords> lost_records(const log::Chain& chain, LogletId loglet, Epoch epoch,
                                        Lsn applied);

// Whether a replica that stands at `epoch` and `applied` contains lost records. It must then stop.
bool has_applied(const LostRecords& lost, Epoch epoch, Lsn applied);

}  // namespace perdure::cluster
