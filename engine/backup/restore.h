// Fills an empty data directory from a restore point in a bucket. It never writes to the bucket.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/backup/options.h"

namespace perdure::backup {

// Restores Options::restore_to from Options::restore_from, up to save_seed() (seed.h). `features`
// is what this release supports. An empty `cluster_name` matches any. After an error the directory
// is empty again. Parks. Errors: not_found, invalid and corrupt, each with its cause; those of the
// bucket and the disk.
Result<void> restore(io::World&, const Options&, std::string_view cluster_name,
                     std::uint32_t features);

}  // namespace perdure::backup
