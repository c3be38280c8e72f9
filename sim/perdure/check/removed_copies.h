// sim/perdure/check/removed_copies.h
//
// Checks that the removal of nodes has left each loglet of each chain on a node that still exists.
// Replicas that have applied its records hide the loss until one of them restarts.
#pragma once

#include "sim/framework/world/universe.h"

namespace perdure::sim {

// Looks at the state of each running metadata member, between events. Finding: removed-last-copy.
void check_removed_copies(Universe& universe);

}  // namespace perdure::sim
