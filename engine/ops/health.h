// engine/ops/health.h
//
// The JSON body of GET /health on the node port.
#pragma once

#include <string>
#include <vector>

#include "engine/cluster/layout.h"
#include "engine/ops/cluster_view.h"

namespace perdure::ops {

struct NodeHealth {
  bool started = false;
  std::string cluster_name;
  cluster::Layout layout;
  std::vector<PartitionView> partitions;  // of the shard that answers
  bool wal_failed = false;
};

std::string health_text(const NodeHealth&);

}  // namespace perdure::ops
