// engine/node/options.h
//
// What a node is told when it is made.  Paths and units are those of engine/io; the
// host turns flags, environment and files into this (net/options.h).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/backup/options.h"
#include "engine/base/ids.h"
#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/console/assets.h"
#include "engine/io/http.h"
#include "engine/io/world.h"
#include "engine/log/quorum.h"
#include "engine/membership/nodes.h"
#include "engine/processor/bounds.h"
#include "engine/serverless/options.h"
#include "engine/telemetry/options.h"
#include "engine/wire/features.h"
#include "engine/wire/schema.h"

namespace perdure::cluster {
struct JoinOptions;
}
namespace perdure::io {
class Kafka;
class Memory;
}  // namespace perdure::io
namespace perdure::replica {
struct ReplicaOptions;
}
namespace perdure::processor {
class Witness;
}

namespace perdure::node {

enum class Port { ingress, admin, node };

// The memory of one shard, as the host divides it. An absent value leaves each module its default.
struct Budgets {
  std::uint64_t request_bodies_bytes = 1u << 30;   // that no partition has taken yet
  std::uint64_t attempts_bytes = 512u << 20;       // journals and messages of running attempts
  std::uint64_t queries_bytes = 512u << 20;        // SQLite's heap and the results
  std::optional<std::uint64_t> log_bytes;          // the WAL's cache, and appends in flight
  std::optional<std::uint64_t> pinned_rows_bytes;  // rows that were read from the tables
  std::optional<std::uint64_t> backlog_max;        // invocations that run, or wait for an attempt
};

struct Options {
  std::string cluster_name = "perdure";
  std::string node_name = "n1";
  std::string version;                            // of this build, for /version and the log
  std::uint32_t features = wire::features_known;  // less: as an older release would
  // Of an empty data directory: node addresses of a cluster to join, one of which answers.
  // Without any, the node makes its own cluster, of which it is node 1.
  std::vector<std::string> join;
  // Makes a cluster without being told to (POST /cluster/provision): true, when it finds none
  // to join; false, never; absent, when it has nobody else to ask, or is the first to be asked.
  std::optional<bool> auto_provision;
  log::Replication replication;  // of a new cluster: of its log, and of partitions
  std::uint32_t roles = membership::every_role;
  bool has(membership::NodeRole role) const {
    return (roles & static_cast<std::uint32_t>(role)) != 0;
  }
  std::string zone, region;       // where it stands
  std::uint32_t partitions = 24;  // of a new cluster; an existing one keeps its number

  // "host:port".  Every shard listens on the ingress address; shard 0 has the others.
  std::string ingress_address = "127.0.0.1:8080";
  std::string admin_address = "127.0.0.1:9070";
  std::string node_address = "127.0.0.1:5122";
  std::string advertised_ingress;  // shown by /version; empty: the address itself
  std::string advertised_node;     // shown to other nodes and operators; the same

  std::size_t request_bytes_max = 32u << 20;          // of a request body, and of one message
  std::uint32_t concurrent_requests_max = 50'000;     // at the ingress, one shard
  std::uint32_t concurrent_invocations_max = 10'000;  // attempts in flight, one shard
  bool protocol_v7 = true;                            // offer version 7 to new invocations
  wire::EffectiveOptions invocation_defaults;
  Duration discovery_timeout = std::chrono::minutes(2);      // for a deployment's manifest
  std::vector<std::string> deployment_routing_headers = {};  // in lower case

  std::uint64_t segment_bytes = 64u << 20;                 // of the WAL
  std::uint64_t log_bytes_max = std::uint64_t{256} << 30;  // files of one stream of the WAL
  // Log behind the last checkpoints, all partitions of a shard: what a crash replays.
  std::uint64_t checkpoint_log_bytes = 8u << 20;
  std::uint64_t dirty_bytes_max = 64u << 20;  // rows in memory, all partitions of a shard
  Duration checkpoint_every = std::chrono::minutes(1);
  std::size_t snapshot_piece_bytes = 1 << 20;       // of what other nodes fetch, at a time
  Duration scrub_every = std::chrono::hours(24);    // between two passes; zero: no scrubbing
  std::uint64_t scrub_bytes_per_second = 8u << 20;  // of the whole node
  // Of the metadata group's log: so much is written before a snapshot takes its place, and so many
  // entries are kept behind that, for members that lag a little.
  std::size_t metadata_log_bytes = 1 << 20;
  std::uint64_t metadata_entries_kept = 1024;
  processor::Bounds bounds;              // of each partition
  std::function<std::string()> metrics;  // Prometheus text of this process; may be empty
  // Whether a request to the node port may change something; empty: each may.  Error:
  // fenced, with the reason.
  std::function<Result<void>(const io::Request&, std::string_view body, WallTime)> admits;
  // What a request to the node port of another shows, that it may; may be empty.
  std::function<io::Header(const io::Request&, std::string_view body, WallTime)> proves;
  // Opens the HTTP server of a port, so that the host can add TLS, access control and its own
  // limits. If empty, the port is served unprotected, with the default limits.
  std::function<Result<std::unique_ptr<io::HttpServer>>(io::World&, Port, std::string_view address,
                                                        io::Http::Serve)>
      open_port;
  Duration drain = std::chrono::seconds(5);  // what a graceful stop waits for requests
  processor::Witness* witness = nullptr;     // of checks; outlives the node

  backup::Options backup;
  bool start_paused = false;  // no handler starts until an operator resumes the cluster
  std::span<const console::Asset> console_assets;  // empty: the admin port has no web console
  telemetry::TracingOptions tracing;
  serverless::Options serverless;

  Duration provision_timeout = std::chrono::seconds(5);  // cluster/founding.h; max: unlimited
  Duration stop_delay = {};                              // see Shard::announce_stop()
  Duration leave_timeout = std::chrono::minutes(5);      // see Shard::leave()
  Duration remove_stateless_after = {};                  // cluster/stateless_nodes.h; zero: never
  // The host acts on these two. It calls the first when it is told to stop; empty means false.
  std::function<bool()> leaves_on_stop;
  bool rejoin = false;  // a node that Shard::was_removed() starts again on an empty disk

  Budgets budgets;
  io::Memory* memory = nullptr;  // outlives the node; null: only the budgets limit memory
  // Called on any shard with the features that the cluster has enabled; may be empty.
  std::function<void(std::uint32_t)> on_features;
  io::Kafka* kafka = nullptr;  // outlives the node; null: the node consumes no subscriptions
  std::string commit;          // of this build, for the node list; empty: unknown

  std::uint32_t physical_sector_bytes = 4096;  // of the disk; see wal::Options
  // How long a node may be dead or sick before its replicas are replaced. Zero: for ever.
  Duration replace_after = std::chrono::minutes(5);
  // How far the host's clock may be from the cluster's time. Zero: it is not checked.
  Duration max_clock_offset = std::chrono::seconds(2);
  // How long deleted data may stay in this node's files. Zero: until its space is needed.
  Duration erase_within = std::chrono::hours(24);

  // Modules below engine/node each take only the settings that they use.
  operator cluster::JoinOptions() const;
  operator replica::ReplicaOptions() const;
};

// What one limit lets in, the next must hold, or it would be refused late.  Error: invalid.
Result<void> check_limits(const Options&);

}  // namespace perdure::node
