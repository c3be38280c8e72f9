// What checks and workloads see of a running server. They read it between events, and keep no view
// across one, because the process may have ended by then.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/cluster/cluster_state.h"
#include "engine/invoker/invoker.h"
#include "engine/membership/pulse.h"
#include "engine/metadata/raft_metadata.h"
#include "engine/node/options.h"
#include "engine/node/shard.h"
#include "engine/replica/replicas.h"
#include "engine/telemetry/telemetry.h"
#include "engine/wal/wal.h"
#include "engine/wire/kafka.h"
#include "sim/framework/world/host.h"

namespace perdure::sim {

class ShardView {
 public:
  explicit ShardView(const node::Shard::Rooms& shard) : shard_(&shard) {}

  std::uint32_t index() const;
  const node::Options& options() const;
  const cluster::Layout& layout() const;
  const membership::Nodes& nodes_at_start() const;
  const std::map<std::uint32_t, std::unique_ptr<wal::Wal>>& wals() const;  // by stream
  std::uint32_t first_stream() const;  // the number of the folder of stream 0

  // Each is null until the shard has opened it.
  const cluster::ClusterState* state() const;
  const metadata::RaftMetadata* metadata_member() const;  // only on shard 0 of a member
  const replica::Replicas* replicas() const;
  const invoker::Invoker* invoker() const;
  const replica::Archive* archive() const;  // only with backups
  const wire::Schema* schema() const;
  telemetry::Telemetry* telemetry() const;

  bool is_serving() const;
  bool is_stopping() const;
  bool has_stopped() const;
  bool is_paused() const;  // Precondition: it has its replicas.
  bool is_assessing_disk() const;
  std::vector<wire::ConsumerStatus> kafka_consumers() const;
  processor::Handlers::FlowLoad flow_load() const;  // Precondition: it is serving.

  // Precondition: this is shard 0, and it is serving.
  std::map<NodeId, std::string> defects_of_nodes() const;
  // By this node's own count. That becomes a defect as soon as half of the live nodes agree.
  std::vector<NodeId> flapping_nodes() const;
  membership::Opinion gossip() const;
  const std::vector<std::string>& loss_reports() const;

 private:
  const node::Shard::Rooms* shard_;
};

// Empty if no server runs on the host.
std::vector<ShardView> shards_on(Host& host);
// Of the server that has seen the most changes of the metadata. Null if none is serving.
const cluster::ClusterState* latest_cluster_state(const std::vector<Host*>& hosts);

}  // namespace perdure::sim
