// Lets a restore find out whether a cluster is still writing to the backup. The two would otherwise
// run the same invocations. An idle cluster makes no points but still has timers, so the
// coordinator keeps rewriting one small object. No clocks are compared: a restore watches for
// changes.
#pragma once

#include <cstdint>
#include <functional>

#include "engine/io/objects.h"
#include "engine/io/world.h"

namespace perdure::backup {

// Writes while `owns_backup` holds, until the fiber is cancelled.
void keep_beating(io::World& world, io::Objects& bucket, std::uint64_t cluster,
                  Duration archive_interval, const std::function<bool()>& owns_backup);

// The same for any other node, which writes only while the cluster `lacks_coordinator`. Partitions
// keep running then. It never writes the first heartbeat, since the bucket may be another
// cluster's.
void stand_in_for_coordinator(io::World& world, io::Objects& bucket, std::uint64_t cluster,
                              Duration archive_interval,
                              const std::function<bool()>& lacks_coordinator);

// Parks for 3 to 11 s if no cluster writes to the bucket, and up to 31 s if the last write was
// slow.
Result<bool> is_being_written(io::Fibers& fibers, io::Objects& bucket);

}  // namespace perdure::backup
