// A read of the store takes one or two round trips. Between regions, reading hundreds of keys in
// turn would take minutes.
#pragma once

#include "engine/io/parallel.h"

namespace perdure::metadata {

inline constexpr io::Workers parallel_reads{.name = "metadata.read", .most = 32};

}  // namespace perdure::metadata
