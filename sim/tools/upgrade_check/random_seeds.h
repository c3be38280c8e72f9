// A replay needs the seed of the handler's random numbers, which Restate does not show.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/tools/upgrade_check/stored_journal.h"

namespace perdure::sim::upgrade_check {

// The stored seed, or else those that a server derives from an invocation's id. None of those is
// right if the invocation was restarted from a step, or got a random seed from an older Perdure.
std::vector<std::uint64_t> possible_seeds(const StoredJournal& journal);

}  // namespace perdure::sim::upgrade_check
