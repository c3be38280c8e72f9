// After an upgrade to `release_9`, a leader adds the older scoped state to its index.
#pragma once

#include <cstddef>

#include "engine/io/fibers.h"
#include "engine/processor/proposer.h"
#include "engine/tables/store.h"

namespace perdure::processor {

// Reads about `piece_bytes` of state for each record. Parks until the index is complete.
// Errors: fenced, cancelled; the store's, when rows cannot be read.
Result<void> fill_scoped_state_index(io::Fibers& fibers, tables::Store& store, Proposer& proposer,
                                     std::size_t piece_bytes);

}  // namespace perdure::processor
