// compat/views_of.h
//
// The signature of views_of in earlier releases; engine/node/cluster_view.h includes it.
#pragma once

#include <vector>

#include "engine/node/node_port.h"

namespace perdure::node {

inline ops::ShardViews views_of(Shard::Rooms& rooms, const std::vector<io::ShardAddress>& shards) {
  return ops::views_of(view_sources(rooms), shards);
}

}  // namespace perdure::node
