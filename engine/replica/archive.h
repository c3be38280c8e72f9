// What a replica needs from the backup of its partition. engine/backup implements it.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/base/ids.h"
#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/tables/snapshots.h"

namespace perdure::replica {

class Archive {
 public:
  struct Limits {
    std::optional<Lsn> archived;  // later records must be kept; absent if too many have piled up
    Lsn snapshot;                 // of the newest verified snapshot in the bucket, or 0
    Duration delay = {};          // of the archive, beyond its interval
  };

  virtual ~Archive() = default;
  // `log_bytes` is the size of the records in the partition's WAL stream.
  virtual Limits trim_limits(PartitionId, std::uint64_t log_bytes) const = 0;
  // Replaces the snapshots in `into` with the latest state in the bucket. Parks.
  // Errors: not_found, if that state is before `at_least`; corrupt; those of bucket and disk.
  // After an error, `into` has what it had before, or a snapshot of that latest state.
  virtual Result<void> restore(PartitionId, Lsn at_least, tables::Snapshots& into) = 0;
  // The replica closes its tables, and waits until their users have finished. Does not park.
  virtual void closing(PartitionId) = 0;
};

}  // namespace perdure::replica
