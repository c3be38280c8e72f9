#include "sim/perdure/cluster/shard_view.h"

#include "engine/node/disk_watch.h"
#include "engine/node/health_watch.h"
#include "engine/node/rooms.h"
#include "sim/perdure/cluster/node_guest.h"

namespace perdure::sim {

std::uint32_t ShardView::index() const { return shard_->world.peers.self().shard; }
const node::Options& ShardView::options() const { return shard_->options; }
const cluster::Layout& ShardView::layout() const { return shard_->layout; }
const membership::Nodes& ShardView::nodes_at_start() const { return shard_->known; }
std::uint32_t ShardView::first_stream() const { return shard_->first_stream; }

const std::map<std::uint32_t, std::unique_ptr<wal::Wal>>& ShardView::wals() const {
  return shard_->wals;
}

const cluster::ClusterState* ShardView::state() const { return shard_->state.get(); }
const replica::Replicas* ShardView::replicas() const { return shard_->replicas.get(); }
const invoker::Invoker* ShardView::invoker() const { return shard_->invoker.get(); }
const replica::Archive* ShardView::archive() const { return shard_->archiver.get(); }
telemetry::Telemetry* ShardView::telemetry() const { return shard_->telemetry.get(); }

const metadata::RaftMetadata* ShardView::metadata_member() const {
  return shard_->store_of_metadata.get();
}

const wire::Schema* ShardView::schema() const {
  return shard_->schema ? &shard_->schema->current() : nullptr;
}

bool ShardView::is_serving() const { return shard_->ingress != nullptr; }
bool ShardView::is_stopping() const { return shard_->stop_announced; }
bool ShardView::has_stopped() const { return shard_->stopped; }
bool ShardView::is_paused() const { return shard_->handlers->is_cluster_paused(); }

bool ShardView::is_assessing_disk() const {
  return shard_->disk_watch && shard_->disk_watch->is_assessing();
}

std::vector<wire::ConsumerStatus> ShardView::kafka_consumers() const {
  if (!shard_->subscriptions) return {};
  return shard_->subscriptions->consumers_of_shard();
}

processor::Handlers::FlowLoad ShardView::flow_load() const { return shard_->handlers->flow_load(); }

std::vector<NodeId> ShardView::flapping_nodes() const {
  return shard_->health_watch ? shard_->health_watch->tracker().flapping_nodes()
                              : std::vector<NodeId>();
}

std::map<NodeId, std::string> ShardView::defects_of_nodes() const {
  std::map<NodeId, std::string> defects;
  for (const auto& [id, sick] : node::sick_nodes(*shard_)) defects[id] = sick.defect;
  return defects;
}

membership::Opinion ShardView::gossip() const { return shard_->pulse->opinion(); }
const std::vector<std::string>& ShardView::loss_reports() const { return shard_->loss_reports; }

std::vector<ShardView> shards_on(Host& host) {
  std::vector<ShardView> shards;
  for (const node::Shard::Rooms* const shard : rooms_on(host)) shards.emplace_back(*shard);
  return shards;
}

const cluster::ClusterState* latest_cluster_state(const std::vector<Host*>& hosts) {
  const auto changes = [](const cluster::ClusterState* state) {
    return state == nullptr ? 0 : state->nodes_version() + state->plan_version();
  };
  const cluster::ClusterState* latest = nullptr;
  for (Host* host : hosts) {
    const std::vector<ShardView> shards = shards_on(*host);
    if (!shards.empty() && shards[0].is_serving() && changes(shards[0].state()) > changes(latest))
      latest = shards[0].state();
  }
  return latest;
}

}  // namespace perdure::sim
