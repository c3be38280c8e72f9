// engine/replica/open_tables.h
//
// Opens a replica's tables, and restores or replaces them as table_recovery.h decides.
#pragma once

#include <memory>

#include "engine/io/tables.h"
#include "engine/replica/lifecycle.h"
#include "engine/replica/replicas.h"
#include "engine/tables/snapshots.h"

namespace perdure::replica {

// Reads the tables in full if `lifecycle` suspects damage, and reports the outcome to it.  Parks.
// Errors: corrupt, if the last copy cannot be opened; those of the disk and the tables.
Result<std::unique_ptr<io::Family>> open_tables(const ReplicaNeeds&, PartitionId,
                                                tables::Snapshots&, Lifecycle& lifecycle);

}  // namespace perdure::replica
