// Asks the replicas and the log servers what they hold, for the decisions of redundancy.h.
//
// The functions park, and ask for the checkpoints and trims that a better result needs. A caller
// that polls therefore waits for seconds, and not for the periodic ones. Errors: the store's.
#pragma once

#include <optional>
#include <vector>

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/redundancy.h"
#include "engine/log/servers.h"
#include "engine/rpc/rpc.h"

namespace perdure::cluster {

struct SurveyNeeds {
  io::World& world;
  rpc::Rpc& rpc;
  metadata::Metadata& metadata;
  const ClusterState& state;
  log::Servers& log_servers;
};

// Error: conflict, with the first thing of which the node may hold the last copy. With the
// `voters` of the metadata group, its vote counts too.
Result<void> survey_dispensable(const SurveyNeeds& needs, NodeId node,
                                const std::vector<NodeId>& voters);

// Whether a placement or a log still lists the node. It asks for nothing.
Result<bool> survey_is_listed(const SurveyNeeds& needs, NodeId node);

Result<std::vector<Risk>> survey_risks(const SurveyNeeds& needs,
                                       std::optional<std::vector<NodeId>> voters);

}  // namespace perdure::cluster
