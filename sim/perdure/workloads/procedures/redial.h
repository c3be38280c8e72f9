#pragma once

#include "sim/framework/world/universe.h"

namespace perdure::sim {

// A whole node that returns gossips with every peer, which ends their half-open connections, and
// they dial it again. This does the same for hosts without gossip, which would otherwise wait
// seconds for a TCP retransmission.
void redial_restarted_hosts(Universe& universe);

}  // namespace perdure::sim
