// sim/perdure/check/at_rest.h
//
// What a server holds when nobody asks it for anything: no record on its way, no bytes of
// attempts that are over, and no more log than its older snapshots need.  What is counted and
// never counted off is seen here, long before a limit is reached by it.
//
// Not here   requests: one whose client has gone may wait on (engine/io/http.h).
#pragma once

#include <string>
#include <vector>

#include "sim/framework/world/host.h"

namespace perdure::sim {

// In words; empty: nothing.  Of a host that was started with node_guest().
std::string held_at_rest(Host& host);
// Describes a record that is not trimmed and is on fewer of these hosts than its loglet asks for,
// as far as the loglet's nodes still exist.  Empty if there is none.
std::string missing_copies(const std::vector<Host*>& hosts);

}  // namespace perdure::sim
