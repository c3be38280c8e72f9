// Wires engine/backup into a shard.
#pragma once

#include "engine/backup/control.h"
#include "engine/node/shard.h"

namespace perdure::node {

// Restores the data directory of a founder, if Options::backup asks for it. Parks.
Result<void> restore_if_asked(Shard::Rooms&);
// For a start that creates no cluster: says so if a backup or an export was given.
void report_unused_source(Shard::Rooms& r, bool has_joined);

// Before the replicas are created. Parks. Errors: invalid, for a bad destination; the disk's.
Result<void> open_archiver(Shard::Rooms&);
// After they are. Without a destination, the shard only explains that to those who ask.
void start_backups(Shard::Rooms&);

Result<backup::Status> ask_about_backups(Shard::Rooms&, const backup::CreateRequest&);

}  // namespace perdure::node
