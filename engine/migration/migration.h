// Exports, imports and repartitions a data directory that has no storage marker yet. The last two
// end as a restore does (engine/backup/seed.h), so a crash at any step leaves nothing behind.
// All need a large stack, and park.
#pragma once

#include <cstdint>

#include "engine/io/world.h"
#include "engine/migration/items.h"

namespace perdure::migration {

struct Shape {
  std::uint64_t partitions = 0;
  std::uint64_t payload_bytes_min = 0;
};

// Uses up the directory, which a restore has filled.
Result<void> export_restored(io::World& world, const Sink& sink);

// Fills an empty directory. After an error it is empty again. Errors: those of read_parts().
Result<void> import_export(io::World& world, io::Objects& bucket, const Shape& shape);

// Changes a directory that a restore has filled. After an error it is empty.
Result<void> repartition_restored(io::World& world, const Shape& shape);

}  // namespace perdure::migration
