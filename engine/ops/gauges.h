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
#include "engine/ops/probes.h"

namespace perdure::ops {

std::string gauges_text(const ViewSources&);  // parks: asks the other shards of this node
std::string gauges_text(const NodeFacts&);

// The pointers are null while the node starts, and `raft` also without the metadata role.
struct ClusterGaugeSources {
  const NodeFacts& node;
  bool is_live = false, is_ready = false;
  const cluster::ClusterState* state = nullptr;
  const membership::FailureDetector* detector = nullptr;
  const raft::Raft* raft = nullptr;
  std::size_t loss_reports = 0;
  std::optional<bool> is_backup_damaged = {};  // absent unless the node may coordinate backups
  SickNodes sick = {};
};
// The gauges of the probes, and of the cluster as this node sees it.
std::string cluster_gauges_text(const ClusterGaugeSources&);

}  // namespace perdure::ops
