#include "engine/ops/health.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "engine/ops/json.h"

namespace perdure::ops {

std::string health_text(const NodeHealth& health) {
  const cluster::Layout& layout = health.layout;
  return json_line(
      {{"status", health.started ? "Alive" : "Starting"},
       {"node_id",
        "N" + std::to_string(layout.node.raw()) + ":" + std::to_string(layout.incarnation)},
       {"cluster_name", health.cluster_name},
       {"partitions", layout.partitions},
       {"leading_on_this_shard", std::ranges::count_if(health.partitions, &PartitionView::leads)},
       {"broken_on_this_shard", std::ranges::count_if(health.partitions, &PartitionView::broken)},
       {"wal_failed", health.wal_failed}});
}

}  // namespace perdure::ops
