// Errors of the disk and the tables, drawn by call site. A uniform error rate hits the log's
// writes, and hardly ever a rename or the one read of a restore. Here a share of the sites fails
// within its first few calls, while the background fault `io_error` lasts.
//
// A site is the name of a fiber, an operation and a kind of file.
#pragma once

#include <string_view>

#include "engine/base/result.h"

namespace perdure::sim {

class Shard;

// Call it on the caller's fiber. After an error, the operation must have no effect.
Result<void> draw_site_error(Shard& shard, std::string_view operation, std::string_view path = {});

}  // namespace perdure::sim
