// Gives a starting node one WAL stream for each of its shards, by carrying out the steps that
// change.h decides. Tables and snapshots are stored by partition, so they stay where they are.
#pragma once

#include "engine/reshard/change.h"
#include "engine/reshard/stream_set.h"

namespace perdure::reshard {

// Returns the streams that the marker durably names afterwards. If the change is not possible now,
// they are the old ones, and the event `reshard.skipped` gives the reason.
//
// The directory must have a marker, and no stream may be open. Parks. Errors: corrupt (a stream is
// missing), cancelled, and the disk's when the marker cannot be read or synced.
Result<Streams> change_streams(const Parts& parts, const Change::Options& options);

}  // namespace perdure::reshard
