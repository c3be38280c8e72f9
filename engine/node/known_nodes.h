// The node list during a start, which is needed to find the metadata store that has it.
#pragma once

#include "engine/cluster/cluster_state.h"

namespace perdure::node {

// `stored` is the list of the data directory. It counts until `state` has read the store's.
inline const membership::Nodes& known_nodes(const cluster::ClusterState* state,
                                            const membership::Nodes* stored) {
  return state != nullptr && state->nodes_version() > 0 ? state->nodes() : *stored;
}

}  // namespace perdure::node
