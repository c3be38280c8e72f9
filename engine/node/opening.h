// engine/node/opening.h
//
// How a shard comes up, step by step; shard.cpp calls these in order.
//
//     identity   storage marker, or joining a cluster, or making one     shard 0
//     streams    one for each shard, if their number has changed         shard 0
//     storage    WAL streams
//     metadata   member of the group, or a client of it                  shard 0
//     cluster    its configuration; this node in it, in its new life     shard 0
//
// The other shards ask shard 0 for the outcome.
#pragma once

#include "engine/base/ids.h"
#include "engine/node/shard.h"

namespace perdure::node {

// No loglet has this id: under it a FailureWatch hears of a WAL that fails.
inline constexpr LogletId watched_loglet{UINT64_MAX - 1};

// This process, as it tells others.
membership::NodeEntry entry_of(const Shard::Rooms&);

// Runs cluster::find_identity for this node.  Shard 0.
Result<void> find_identity(Shard::Rooms&);

// After this the layout is known, and the metadata store can be asked.  Parks for as long as
// the cluster needs.
Result<void> open_storage(Shard::Rooms&);

// What the cluster sees of this shard, and it of the cluster: nodes, plan, log servers.
Result<void> open_cluster(Shard::Rooms&);

// What only shard 0 has besides: discovery, registry, admin API.
void open_administration(Shard::Rooms&);

}  // namespace perdure::node
