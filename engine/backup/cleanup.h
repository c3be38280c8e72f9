// Deletes the objects that no restore point needs any more.
#pragma once

#include <cstdint>

#include "engine/backup/repository.h"

namespace perdure::backup {

// `catalog` may be any catalog that was once stored. An old one deletes less, which gives restores
// that started with it time to finish. Keys that Perdure did not write are left alone. Returns the
// number of objects deleted. Parks. Errors: the repository's; the next run does the rest.
//
// A catalog that replaces a lost one goes back in time, so that garbage may be needed again.
// Nothing more is deleted once `was_replaced` returns true.
Result<std::uint64_t> delete_garbage(Repository&, const Catalog& catalog,
                                     const std::function<bool()>& was_replaced = {});

}  // namespace perdure::backup
