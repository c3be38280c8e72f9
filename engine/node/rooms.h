// engine/node/rooms.h
//
// What a Shard is made of, in the order in which it is made; it goes in the opposite one.
// For shard.cpp, and for checkers that look at a shard from outside.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "engine/admin/admin.h"
#include "engine/backup/archiver.h"
#include "engine/backup/coordinator.h"
#include "engine/cluster/cluster_state.h"
#include "engine/cluster/controller.h"
#include "engine/cluster/log_servers.h"
#include "engine/ingress/ingress.h"
#include "engine/invoker/invoker.h"
#include "engine/jobs/runner.h"
#include "engine/jobs/service.h"
#include "engine/log/log.h"
#include "engine/log/sweeper.h"
#include "engine/membership/pulse.h"
#include "engine/metadata/group_members.h"
#include "engine/metadata/metadata_chains.h"
#include "engine/metadata/metadata_client.h"
#include "engine/metadata/raft_metadata.h"
#include "engine/metadata/remote_metadata.h"
#include "engine/node/admin_registry.h"
#include "engine/node/admin_schedules.h"
#include "engine/node/handlers.h"
#include "engine/node/schema_view.h"
#include "engine/node/shard.h"
#include "engine/node/subscriptions.h"
#include "engine/ops/operations.h"
#include "engine/reads/follower_reads.h"
#include "engine/registry/discovery.h"
#include "engine/registry/registry.h"
#include "engine/replica/checkpointer.h"
#include "engine/replica/replicas.h"
#include "engine/routing/partitions.h"
#include "engine/routing/query_source.h"
#include "engine/scrub/scrubber.h"
#include "engine/serverless/cloud_http.h"
#include "engine/telemetry/telemetry.h"
#include "engine/wal/storage_marker.h"
#include "engine/wal/wal.h"

namespace perdure::scrub {
class Eraser;
}

namespace perdure::node {

class CheckedClock;
class ClockWatch;
class HealthWatch;

// Hears of failures that only a new process cures: a WAL whose disk failed, tables that take no
// checkpoint, a later life of the same node.  The first one counts.
class FailureWatch final : public wal::Listener {
 public:
  explicit FailureWatch(io::Fibers& fibers) : heard_(fibers) {}
  void durable(LogletId, Offset) override {}
  void failed(const Error& why) override {
    if (!why_) why_ = why;
    heard_.notify_all();
  }
  // Parks until there is a failure, and returns it; or cancelled.
  Error wait() {
    const Result<void> waited = wait_unless([] { return false; });
    return waited ? Error() : waited.error();
  }
  // Parks until there is a failure, which is the error, or until over() is true.  It is asked
  // again at each look().
  template <class Over>
  Result<void> wait_unless(Over over) {
    while (!why_ && !over()) TRY_VOID(heard_.wait());
    if (why_) return std::unexpected(*why_);
    return {};
  }
  void look() { heard_.notify_all(); }

 private:
  std::optional<Error> why_;
  io::Event heard_;
};

struct Shard::Rooms {
  Rooms(const Options& told, const io::World& given);

  Options options;
  std::shared_ptr<CheckedClock> checked_clock;  // the clock of `world`
  serverless::CloudHttp cloud_http;             // the HTTP of `world`
  io::World world;
  rpc::Rpc rpc;
  cluster::Layout layout;
  std::uint32_t first_stream = 0;  // the number of the folder of stream 0
  FailureWatch failure_watch;
  std::map<std::uint32_t, std::unique_ptr<wal::Wal>> wals;             // by stream
  std::map<std::uint32_t, std::unique_ptr<log::LogletStore>> loglets;  // over each of them
  metadata::GroupMembers group_members;
  std::unique_ptr<metadata::Members> vote_gate;               // between those and store_of_metadata
  std::unique_ptr<metadata::RaftMetadata> store_of_metadata;  // shard 0's, of a member
  std::unique_ptr<metadata::MetadataClient> metadata_client;  // shard 0's, of who is none
  std::unique_ptr<metadata::RemoteMetadata> remote_metadata;  // of the other shards
  metadata::Metadata* metadata = nullptr;                     // one of the three
  membership::Nodes known;                                    // at the start: a guess
  std::unique_ptr<cluster::ClusterState> state;
  std::unique_ptr<metadata::MetadataChains> chains;
  std::unique_ptr<cluster::LogServers> log_servers;
  std::unique_ptr<log::Server> log_server;
  std::unique_ptr<log::Cluster> log_cluster;
  std::unique_ptr<log::Sweeper> log_sweeper;
  std::unique_ptr<SchemaView> schema;
  std::unique_ptr<telemetry::Telemetry> telemetry;
  routing::Partitions partitions;
  std::unique_ptr<PartitionJournal> journal;
  std::unique_ptr<invoker::Invoker> invoker;
  std::unique_ptr<InvokerHandlers> handlers;
  std::unique_ptr<replica::Checkpointer> checkpointer;
  std::unique_ptr<io::Objects> bucket;  // null without backups, like the archiver
  std::unique_ptr<backup::Archiver> archiver;
  std::unique_ptr<replica::Replicas> replicas;
  std::unique_ptr<scrub::Scrubber> scrubber;
  std::shared_ptr<scrub::Eraser> eraser;
  std::shared_ptr<DiskWatch> disk_watch;  // null on a node that stores no data
  std::shared_ptr<HealthWatch> health_watch;
  std::shared_ptr<ClockWatch> clock_watch;
  std::unique_ptr<routing::QuerySource> query_source;
  std::unique_ptr<reads::FollowerReads> reads;
  std::unique_ptr<Subscriptions> subscriptions;
  std::unique_ptr<ingress::Ingress> ingress;
  // Shard 0 only.
  io::Event provisioned;  // somebody said: make a cluster
  bool told_to_provision = false;
  std::unique_ptr<membership::Pulse> pulse;
  std::unique_ptr<cluster::Controller> controller;
  std::unique_ptr<backup::Coordinator> backup_coordinator;
  std::unique_ptr<registry::Discovery> discovery;
  std::unique_ptr<registry::Registry> registry;
  std::unique_ptr<AdminRegistry> admin_registry;
  std::unique_ptr<AdminSchedules> admin_schedules;
  std::unique_ptr<jobs::Service> jobs;
  std::unique_ptr<jobs::Runner> job_runner;  // of a member of the metadata group
  std::unique_ptr<admin::Admin> admin;
  std::unique_ptr<ops::Operations> operations;
  std::vector<std::string> loss_reports;  // cluster/loss_reports.h
  ops::Probes probes;
  ops::NodeFacts::Phase phase = ops::NodeFacts::Phase::starting;

  std::unique_ptr<io::HttpServer> ingress_server, admin_server, node_server;
  io::Group errands;
  bool stopped = false;
  io::Group undoing_leave{world.fibers};
  bool stop_announced = false;
  std::optional<Instant> drain_deadline;
  // The metadata store has lost write marks of this shard.
  bool is_ahead_of_metadata = false;
  bool has_restored_copies = false;  // of the lost disk that this node replaces
  bool is_superseded = false;        // by a later incarnation of this node
  bool removed = false;  // The metadata store has said that this node is no longer a member.

  bool is(membership::NodeRole role) const { return options.has(role); }
  bool first() const { return world.peers.self().shard == 0; }
};

}  // namespace perdure::node
