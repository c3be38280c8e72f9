// engine/ops/cluster_view.h
//
// What the nodes of a cluster say of themselves and their partitions, gathered over all their
// shards, as JSON:
//
//     {"cluster": "orders", "fingerprint": "7f3a...", "feature_level": 6, "nodes": [
//        {"id": 1, "name": "n1", "incarnation": 3,
//         "version": "0.2.0", "commit": "af70091c2d3e", "feature_level": 6,
//         "state": "active", "health": "alive", "roles": "metadata,log,worker,ingress,admin",
//         "zone": "", "shards": 2,
//         "node": "10.0.0.1:5122", "ingress": "10.0.0.1:8080", "admin": "10.0.0.1:9070"}],
//      "partitions": [
//        {"id": 0, "node": 1, "shard": 0, "mode": "leader", "epoch": 7, "applied": 1402,
//         "dirty_bytes": 8812, "snapshot_lsn": 1390, "snapshot_at": "2026-03-01T12:00:00.123Z"}],
//      "metadata": {"leader": 1, "voters": [1, 2, 3], "term": 4, "committed": 118},
//      "paused": false, "backup": see backup_routes.h, or null}
//
// A node whose `health` is "sick" also has a `defect` and `why`.
// One entry for each replica; those of nodes that do not answer are missing.
// `mode` is what the partition does, not what it was told to: leader, follower, or broken.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/backup/control.h"
#include "engine/base/result.h"
#include "engine/cluster/cluster_state.h"
#include "engine/io/peers.h"
#include "engine/raft/raft.h"
#include "engine/rpc/rpc.h"
#include "engine/wire/codec.h"

namespace perdure::replica {
class Checkpointer;
class Replicas;
}  // namespace perdure::replica

namespace perdure::ops {

struct PartitionView {
  std::uint64_t id = 0, epoch = 0, applied = 0, dirty_bytes = 0;
  bool leads = false, broken = false;
  std::uint64_t committed = 0, trimmed = 0;  // LSNs of its log; 0 unless it writes the log
  // Of its newest snapshot. The time is known only if it was taken since the replica opened.
  std::uint64_t snapshot_lsn = 0, table_bytes = 0;
  std::optional<WallTime> snapshot_at = {};
  std::chrono::milliseconds snapshot_age{0};  // without a time, the age of the replica
  bool is_stalled = false;
  static constexpr auto fields = wire::list(
      wire::field(1, "id", &PartitionView::id), wire::field(2, "epoch", &PartitionView::epoch),
      wire::field(3, "applied", &PartitionView::applied),
      wire::field(4, "dirty_bytes", &PartitionView::dirty_bytes),
      wire::field(5, "leads", &PartitionView::leads),
      wire::field(6, "broken", &PartitionView::broken),
      wire::field(21, "committed", &PartitionView::committed),
      wire::field(22, "trimmed", &PartitionView::trimmed),
      wire::field(23, "snapshot_lsn", &PartitionView::snapshot_lsn),
      wire::field(24, "table_bytes", &PartitionView::table_bytes),
      wire::field(25, "snapshot_at", &PartitionView::snapshot_at),
      wire::field(26, "snapshot_age", &PartitionView::snapshot_age),
      wire::field(27, "is_stalled", &PartitionView::is_stalled));
};
struct StreamView {  // of the write-ahead log
  std::uint64_t id = 0, durable = 0, segments = 0;
  bool syncing = false;
  std::chrono::milliseconds write_age{0};  // Wal::write_age()
  static constexpr auto fields = wire::list(wire::field(1, "id", &StreamView::id),
                                            wire::field(2, "durable", &StreamView::durable),
                                            wire::field(3, "segments", &StreamView::segments),
                                            wire::field(4, "syncing", &StreamView::syncing),
                                            wire::field(5, "write_age", &StreamView::write_age));
};
struct BacklogView {
  std::string service;
  std::uint64_t in_memory = 0;  // waiting invocations and lanes
  static constexpr auto fields = wire::list(wire::field(1, "service", &BacklogView::service),
                                            wire::field(2, "in_memory", &BacklogView::in_memory));
};
struct ShardView {
  std::vector<PartitionView> partitions;
  std::uint64_t requests = 0;                            // of clients, being served
  std::uint64_t running = 0, queued = 0;                 // invocations that want a handler
  std::uint64_t log_disk_bytes = 0, log_live_bytes = 0;  // files, and the records they are kept for
  std::optional<std::chrono::milliseconds> backup_lag;   // absent without backups
  std::uint64_t retrying = 0;
  std::vector<StreamView> streams = {};
  std::uint64_t flow_waiting = 0, flow_lanes = 0, flow_slots = 0, flow_permit_requests = 0;
  std::vector<BacklogView> backlogs = {};  // only large ones
  static constexpr auto fields = wire::list(
      wire::field(1, "partitions", &ShardView::partitions),
      wire::field(2, "requests", &ShardView::requests),
      wire::field(3, "running", &ShardView::running), wire::field(4, "queued", &ShardView::queued),
      wire::field(5, "log_disk_bytes", &ShardView::log_disk_bytes),
      wire::field(6, "log_live_bytes", &ShardView::log_live_bytes),
      wire::field(20, "backup_lag", &ShardView::backup_lag),
      wire::field(21, "retrying", &ShardView::retrying),
      wire::field(22, "streams", &ShardView::streams),
      wire::field(23, "flow_waiting", &ShardView::flow_waiting),
      wire::field(24, "flow_lanes", &ShardView::flow_lanes),
      wire::field(25, "flow_slots", &ShardView::flow_slots),
      wire::field(26, "flow_permit_requests", &ShardView::flow_permit_requests),
      wire::field(27, "backlogs", &ShardView::backlogs));
};
using ShardViews = std::map<io::ShardAddress, ShardView>;

std::vector<PartitionView> partition_views(const replica::Replicas&);
void add_snapshot_times(std::vector<PartitionView>&, const replica::Checkpointer&, Instant now);

struct ViewSources {
  io::World& world;
  rpc::Rpc& rpc;
  std::function<ShardView()> own;  // the view of this shard
};
void serve_view(const ViewSources&);  // to other shards and nodes
// Parks.  All are asked side by side; who does not answer is missing.
ShardViews views_of(const ViewSources&, const std::vector<io::ShardAddress>&);
ShardViews views_of(const ViewSources&, const std::vector<io::ShardAddress>&, Duration timeout);

struct SickNode {
  std::string_view defect;  // a name from cluster/node_health.h
  std::string why;
};
using SickNodes = std::map<NodeId, SickNode>;

struct StatusSources {
  // The addresses that this node listens on.  Absent: show the one in the node list.
  struct Bound {
    std::optional<std::string> node, ingress, admin;
  };
  ViewSources views;
  std::string cluster_name;
  const cluster::Layout& layout;
  const cluster::ClusterState& state;
  const membership::FailureDetector& detector;
  const raft::Raft* raft = nullptr;  // null without the metadata role
  Bound bound;
  std::optional<Result<backup::Status>> backup = {};  // absent without backups
  std::vector<std::string> loss_reports = {};
  SickNodes sick = {};
};
std::string cluster_text(const StatusSources&);  // parks, too

}  // namespace perdure::ops
