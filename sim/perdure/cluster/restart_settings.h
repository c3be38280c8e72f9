// sim/perdure/cluster/restart_settings.h
//
// An operator changes a server's settings between two starts, and its data must not care.
#pragma once

#include <cstdint>

#include "engine/node/options.h"
#include "sim/framework/scenario.h"
#include "sim/framework/world/host.h"

namespace perdure::sim {

inline constexpr std::uint32_t restart_shards_max = 3;

// The setting "limit.restarts_change_settings".
bool restarts_change_settings(Experiment& experiment);
// The same. If it is on, this also attaches reshard_rules.h.
bool draw_restarts_change_settings(Experiment& experiment);

// At each start of `host`, which was added with restart_shards_max shards or more.  Changes the
// limits in `options` for this start, and the number of shards for the next.
void change_settings(Universe& universe, Host& host, node::Options& options);

}  // namespace perdure::sim
