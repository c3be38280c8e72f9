// engine/replica/rot_watch.h
//
// A partition's tables are read by many: apply, attempts, the outbox, queries, checkpoints.  Most
// of them try again after an error, which is for ever when a block is damaged.  So whoever can
// make the tables anew (replica.h) hears of it from here, whoever met it.
#pragma once

#include <functional>
#include <memory>

#include "engine/io/tables.h"

namespace perdure::replica {

// The same family.  `met` is called before it, or a cursor of it, answers `corrupt`; it may not
// park.
std::unique_ptr<io::Family> watch_for_rot(std::unique_ptr<io::Family>, std::function<void()> met);

}  // namespace perdure::replica
