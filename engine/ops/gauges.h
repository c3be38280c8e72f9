// engine/ops/gauges.h
//
// How this node stands at the moment, as Prometheus text: what no counter says.
//
//     perdure_partitions{mode="leader"} 8
//     perdure_partition_applied{partition="7"} 1402      an LSN: of two replicas the
//                                                        difference is how far one lags
//     perdure_invocations{state="running"} 12
#pragma once

#include <string>

#include "engine/ops/cluster_view.h"

namespace perdure::ops {

std::string gauges_text(const ViewSources&);  // parks: asks the other shards of this node

}  // namespace perdure::ops
