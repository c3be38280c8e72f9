#include "engine/node/opening.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "engine/admin/text.h"
#include "engine/backup/seed.h"
#include "engine/base/bytes.h"
#include "engine/base/probe.h"
#include "engine/cluster/bootstrap.h"
#include "engine/cluster/fencing.h"
#include "engine/cluster/identity.h"
#include "engine/cluster/rollback_files.h"
#include "engine/cluster/voting.h"
#include "engine/io/clock.h"
#include "engine/io/disk.h"
#include "engine/io/http.h"
#include "engine/io/peers.h"
#include "engine/io/trace.h"
#include "engine/membership/node_files.h"
#include "engine/node/backups.h"
#include "engine/node/ballast.h"
#include "engine/node/budgets.h"
#include "engine/node/departure.h"
#include "engine/node/health_watch.h"
#include "engine/node/knobs.h"
#include "engine/node/known_nodes.h"
#include "engine/node/rollback_watch.h"
#include "engine/node/rooms.h"
#include "engine/node/vote_gate.h"
#include "engine/query/new_names.h"
#include "engine/reshard/reshard.h"
#include "engine/wal/storage_marker.h"

namespace perdure::node {
namespace {

using Rooms = Shard::Rooms;

constexpr io::ShardAddress first_shard{.node = NodeId(0), .shard = 0};
// A hello with this request is answered as soon as the layout's streams are known. Any other has
// the write marks of its shard.
constexpr std::string_view streams_only = "streams";
constexpr Duration hello_pause = std::chrono::milliseconds(5);
// A leader that dies is found out by its connections, sooner than by this (raft.h, lost()).
constexpr Duration election_timeout = std::chrono::milliseconds(500);
constexpr Duration heartbeat_every = std::chrono::milliseconds(100);
constexpr Duration start_in_peace = std::chrono::milliseconds(700);
constexpr LogletId former_metadata = LogletId(UINT64_MAX);

// A loglet has one listener: where two met, one would hear nothing.
constexpr metadata::RaftLoglets kept_by_the_group;
static_assert(watched_loglet != kept_by_the_group.entries);
static_assert(watched_loglet != kept_by_the_group.ballots);
static_assert(watched_loglet != kept_by_the_group.snapshots);

// --- storage -----------------------------------------------------------------------------

wal::Options wal_options(Rooms& r, std::uint32_t number) {
  wal::Options options = {.folder = wal::stream_folder(number),
                          .stream_id = r.layout.storage_id + number,
                          .segment_bytes = static_cast<std::uint32_t>(r.options.segment_bytes),
                          .bytes_max = r.options.log_bytes_max,
                          .rest_after_open = start_in_peace,
                          .became_full =
                              [&r] {
                                if (r.checkpointer) r.checkpointer->look();
                              },
                          .physical_sector_bytes = r.options.physical_sector_bytes};
  return with_knobs(std::move(options));
}

bool is_known_to_be_alone(const Rooms& r) {
  // The list is empty in a directory that `perdure recover` has made, or if its file is unreadable.
  if (r.known.nodes.empty()) return r.layout.incarnation == 1;
  return std::ranges::all_of(r.known.nodes, [&r](const membership::NodeEntry& node) {
    return node.id == r.layout.node || node.state == membership::NodeState::gone;
  });
}

// A start registers only after every shard has created its stream.
bool has_served(const membership::Nodes& known, NodeId node) {
  const membership::NodeEntry* const self = known.find(node);
  return self != nullptr && self->life.raw() > 0;
}

// Other nodes learn the outcome from this node's entry in the node list.
Result<void> give_each_shard_a_stream(Rooms& r) {
  TRY(marker, wal::find_marker(r.world.disk));
  const auto options_of = [&r, &marker](std::uint32_t number) {
    wal::Options options = within_budget(wal_options(r, number), r.options.budgets, 1);
    options.must_exist = has_served(r.known, r.layout.node) && marker &&
                         number < marker->first_stream + marker->streams;
    return options;
  };
  // The operator can put the right files back only while the old streams exist.
  const auto check_source = [&r, &marker](std::uint32_t number, const wal::Wal& stream) {
    return check_stream_is_whole(r.world.disk, r.layout, marker->first_stream,
                                 number - marker->first_stream, stream);
  };
  TRY(streams, reshard::change_streams({.disk = r.world.disk,
                                        .fibers = r.world.fibers,
                                        .trace = r.world.trace,
                                        .options_of = options_of,
                                        .check_source = check_source},
                                       {.wanted = r.layout.shards,
                                        .reserve_bytes = r.options.segment_bytes,
                                        .features_of_build = r.options.features,
                                        .features_of_cluster = r.known.features,
                                        .is_alone = is_known_to_be_alone(r)}));
  r.layout.streams = streams.count;
  return {};
}

Result<void> open_wals(Rooms& r) {
  TRY(marker, wal::find_marker(r.world.disk));
  if (!marker || marker->streams != r.layout.streams) {
    return fail(Code::corrupt, "the storage marker was removed or replaced during the start");
  }
  r.first_stream = marker->first_stream;
  const bool must_exist =
      has_served(r.first() ? r.known : membership::known_nodes(r.world.disk), r.layout.node);
  const std::vector<std::uint32_t> streams = r.layout.streams_of_shard(r.world.peers.self().shard);
  for (const std::uint32_t stream : streams) {
    wal::Options options = within_budget(wal_options(r, marker->first_stream + stream),
                                         r.options.budgets, streams.size());
    options.must_exist = must_exist;
    TRY(opened, open_whole_stream(r.world, r.layout, r.first_stream, stream, options));
    opened->listen(watched_loglet, r.failure_watch);
    r.loglets[stream] = std::make_unique<log::LogletStore>(*opened, r.world.fibers, r.world.trace);
    r.wals[stream] = std::move(opened);
  }
  return {};
}

void identify(Rooms& r) {
  r.world.peers.identify({.node = r.layout.node,
                          .incarnation = r.layout.incarnation,
                          .cluster = r.options.cluster_name,
                          .fingerprint = r.layout.fingerprint});
}

// --- metadata ----------------------------------------------------------------------------

const membership::Nodes& nodes_now(const Rooms& r) { return known_nodes(r.state.get(), &r.known); }

// A member that knows no voter cannot read the node list, from which others learn of their removal.
void stop_if_outside_the_group(Rooms& r) {
  if (!r.store_of_metadata->raft().configuration().voters.empty()) return;
  r.removed = true;
  r.failure_watch.failed(
      {Code::invalid, "node N" + std::to_string(r.layout.node.raw()) +
                          " is no longer a member of this cluster; start with another, empty data "
                          "directory to join as a new node"});
}

cluster::VoterNeeds voter_needs(Rooms& r) {
  return {.world = r.world,
          .store = *r.store_of_metadata,
          .members = r.group_members,
          .self = r.layout.node,
          .nodes = [&r]() -> const membership::Nodes& { return nodes_now(r); },
          .removed = [&r] { stop_if_outside_the_group(r); }};
}

bool is_member_of_the_group(const Rooms& r) {
  const wal::Wal& wal = *r.wals.at(0);
  return wal.find(kept_by_the_group.entries) || wal.find(kept_by_the_group.snapshots);
}

// A cluster of one is a cluster: a metadata group with one voter, which others join.
Result<void> open_metadata(Rooms& r, const std::shared_ptr<MarksAtStart>& marks) {
  if (!r.is(membership::NodeRole::metadata)) {
    // Its vote would still count, and nobody would cast it.
    if (is_member_of_the_group(r)) {
      return fail(
          Code::invalid,
          "this node is a member of the metadata group, so --roles must include 'metadata'; to "
          "drop the role, drain and remove the node, then rejoin with an empty data directory");
    }
    if (r.known.nodes.empty()) {
      return fail(Code::corrupt,
                  "cannot find the metadata nodes: neither 'nodes' nor 'nodes.copy' in the data "
                  "directory is readable; keep it, and start with another, empty one to join as a "
                  "new node");
    }
    r.metadata_client = std::make_unique<metadata::MetadataClient>(
        r.world.fibers, r.group_members,
        [&r] { return cluster::members_of(nodes_now(r), NodeId(0)); });
    r.metadata = r.metadata_client.get();
    return {};
  }
  if (r.wals.at(0)->find(former_metadata)) {
    return fail(Code::invalid,
                "the data directory was written by an unsupported release that predates the "
                "metadata group");
  }
  // The founder would otherwise begin a second history.
  if (r.layout.node == cluster::founder && !r.known.nodes.empty() && !is_member_of_the_group(r)) {
    return fail(Code::corrupt, "the log in " + wal::stream_folder(r.first_stream) +
                                   " has no metadata: one of its files is missing");
  }
  raft::Configuration first;
  if (r.layout.node == cluster::founder) first.voters = {cluster::founder};
  auto owned_gate = std::make_unique<VoteGate>(r, marks);
  VoteGate& gate = *owned_gate;
  r.vote_gate = std::move(owned_gate);
  TRY(metadata,
      metadata::RaftMetadata::open({.fibers = r.world.fibers,
                                    .random = r.world.random,
                                    .trace = r.world.trace,
                                    .wal = *r.wals.at(0),
                                    .members = gate},
                                   {.self = r.layout.node,
                                    .group = r.layout.fingerprint,
                                    .first_members = std::move(first),
                                    .raft = {.election_timeout = election_timeout,
                                             .heartbeat_every = heartbeat_every,
                                             .entries_kept = r.options.metadata_entries_kept},
                                    .limits = {},
                                    .snapshot_after_bytes = r.options.metadata_log_bytes}));
  r.store_of_metadata = std::move(metadata);
  r.metadata = r.store_of_metadata.get();
  gate.set_only_voter(r.store_of_metadata->raft().configuration().voters.size() == 1);
  metadata::serve_group(r.rpc, *r.store_of_metadata);
  r.rpc.hear(rpc::Verb::group, [&gate](const io::Origin& from, std::string_view message) {
    gate.receive(from.shard.node, message);
  });
  if (r.layout.node != cluster::founder) {
    r.errands.start("node.join_group", [&r] { cluster::ask_to_be_a_member(voter_needs(r)); });
  }
  return {};
}

// Each start raises the incarnation, so an old copy that is not marked would pass in the end.
void stop_fenced(Rooms& r, const Error& why) {
  if (r.removed) return r.failure_watch.failed(why);
  if (std::exchange(r.is_superseded, true)) return;
  r.errands.start("node.refuse", [&r, why] {
    r.failure_watch.failed({why.code, cluster::refuse_directory(r.world.disk, why.detail).detail});
  });
}

// A copy of the first node from before the others joined has a quorum by itself.
void stop_when_a_later_node_connects(Rooms& r) {
  r.rpc.watch([&r](const io::Link& link) {
    const NodeId peer = link.peer.node;
    if (link.now != io::Link::Now::up || link.peer.shard != 0 || r.stopped ||
        cluster::has_joined(nodes_now(r), peer))
      return;
    r.errands.start("node.unknown_peer", [&r, peer] {
      const Result<void> known = cluster::check_has_joined(*r.metadata, peer);
      if (!known && known.error().code == Code::fenced) stop_fenced(r, known.error());
    });
  });
}

// A single server has its node list in its own log, which the write marks have vouched for. If that
// names a later incarnation, only the small files are missing or old.
Result<void> recover_incarnation(Rooms& r) {
  if (!r.store_of_metadata ||
      r.store_of_metadata->raft().configuration().voters != std::vector{r.layout.node})
    return {};
  TRY(stored, r.metadata->get(membership::nodes_key, cluster::patience_of(r.world, r.known)));
  TRY(nodes, wire::decode<membership::Nodes>(stored.value));
  const membership::NodeEntry* const self = nodes.find(r.layout.node);
  const bool is_alone = std::ranges::all_of(nodes.nodes, [&](const membership::NodeEntry& node) {
    return &node == self || node.state == membership::NodeState::gone;
  });
  if (!is_alone || self == nullptr || self->life.raw() < r.layout.incarnation) return {};
  PROBE("node.incarnation_recovered");
  TRY(life, membership::next_life(r.world.disk, self->life));
  r.layout.incarnation = life.raw();
  identify(r);
  return {};
}

Result<void> register_process(Rooms& r, const cluster::ClusterConfig& config) {
  TRY_VOID(recover_incarnation(r));
  const Result<void> registered =
      cluster::register_life(r.world, *r.metadata, entry_of(r), r.known);
  if (!registered && registered.error().code == Code::fenced) {
    r.removed = r.known.was_removed(r.layout.node);
    if (!r.removed)
      return std::unexpected(cluster::refuse_directory(r.world.disk, registered.error().detail));
    return fail(Code::invalid, registered.error().detail);
  }
  TRY_VOID(registered);
  return cluster::apply_start_paused(r.world, *r.metadata, r.layout.node, r.known, config,
                                     r.options.start_paused);
}

Result<void> open_first(Rooms& r) {
  const std::uint64_t small_segment_bytes =
      std::min<std::uint64_t>(wal::Options().first_segment_bytes, r.options.segment_bytes);
  spend_ballast_if_needed(r.world.disk, (r.world.peers.shards() + 2) * small_segment_bytes);
  TRY_VOID(find_identity(r));
  if (r.known.nodes.size() > 1) r.health_watch->start_disk_probe();
  TRY_VOID(give_each_shard_a_stream(r));
  const auto marks = std::make_shared<MarksAtStart>(r.world.fibers);
  r.rpc.serve(rpc::Verb::hello, [&r, marks](std::string_view request) -> Result<std::string> {
    if (request == streams_only) return wire::encode(r.layout);
    marks->receive(request);
    return fail(Code::retry_later, "shard 0 is still starting");
  });
  TRY_VOID(open_wals(r));
  identify(r);
  cluster::tell_addresses(r.world.peers, r.known);
  TRY_VOID(open_metadata(r, marks));
  stop_when_a_later_node_connects(r);
  if (r.known.nodes.size() > 1) {
    r.errands.start(
        "node.look_around",
        [&r] { cluster::look_where_one_would_join(r.world, r.layout, r.options.join); },
        io::Stack::large);
  }
  const cluster::ClusterConfig wanted{.partitions = r.options.partitions,
                                      .fingerprint = r.layout.fingerprint,
                                      .replication = r.options.replication};
  if (r.layout.node == cluster::founder) TRY_VOID(backup::apply_seed(r.world, *r.metadata, wanted));
  TRY(config, cluster::cluster_config(r.world, *r.metadata, r.layout.node, r.known, wanted));
  if (config.fingerprint != r.layout.fingerprint) {
    return fail(Code::conflict,
                "the data directory belongs to a different cluster that is also named '" +
                    r.options.cluster_name + "'");
  }
  r.layout.partitions = config.partitions;
  TRY_VOID(marks->check(r));
  // Such a node goes on only to report the records that the cluster has lost.
  if (!r.is_ahead_of_metadata) TRY_VOID(register_process(r, config));
  metadata::serve_metadata(r.world, r.rpc, *r.metadata);
  r.rpc.serve(rpc::Verb::hello,
              [&r](std::string_view) -> Result<std::string> { return wire::encode(r.layout); });
  return {};
}

// The others must not wait for a shard 0 that has refused to start.
Result<void> open_first_or_say_why(Rooms& r) {
  const Result<void> opened = open_first(r);
  if (!opened) {
    Error why = opened.error();
    // These would mean that it is worth asking again.
    if (why.code == Code::timed_out || why.code == Code::retry_later) why.code = Code::failed;
    r.rpc.serve(rpc::Verb::hello,
                [why](std::string_view) -> Result<std::string> { return std::unexpected(why); });
  }
  return opened;
}

// Shard 0 may be busy with its disk or its cluster still, or have refused; then it says why.
Result<void> fetch_layout(Rooms& r, std::string_view request) {
  constexpr Duration hello_patience = std::chrono::seconds(5);
  for (;;) {
    const Result<std::string> answer =
        r.rpc.ask(first_shard, rpc::Verb::hello, request, r.world.clock.steady() + hello_patience);
    if (answer) {
      TRY(layout, wire::decode<cluster::Layout>(*answer));
      r.layout = layout;
      return {};
    }
    const Code code = answer.error().code;
    if (code != Code::retry_later && code != Code::timed_out) {
      return std::unexpected(answer.error());
    }
    TRY_VOID(r.world.fibers.sleep_until(r.world.clock.steady() + hello_pause));
  }
}

// All shards read their logs at the same time.
Result<void> open_other(Rooms& r) {
  TRY_VOID(fetch_layout(r, streams_only));
  TRY_VOID(open_wals(r));
  TRY_VOID(fetch_layout(r, MarksAtStart::report_of(r)));
  r.remote_metadata = std::make_unique<metadata::RemoteMetadata>(r.world, r.rpc, first_shard);
  r.metadata = r.remote_metadata.get();
  TRY_VOID(check_write_marks(r));
  identify(r);
  return {};
}

// --- cluster -----------------------------------------------------------------------------

cluster::FencingNeeds fencing_needs(Rooms& r) {
  return {.world = r.world,
          .metadata = *r.metadata,
          .state = *r.state,
          .detector = r.pulse->detector(),
          .layout = r.layout,
          .voter = r.store_of_metadata ? std::optional(voter_needs(r)) : std::nullopt,
          .stop = [&r](const Error& why) { stop_fenced(r, why); },
          .removed = [&r] { r.removed = true; }};
}

void watch_the_cluster(Rooms& r) {
  r.pulse = std::make_unique<membership::Pulse>(r.world, r.rpc,
                                                membership::NodeLife(r.layout.incarnation),
                                                membership::Pulse::Options(), [&r] {
                                                  r.state->usable().tell(r.pulse->opinion());
                                                  r.state->changed();
                                                });
  if (r.store_of_metadata) {
    r.pulse->on_grace([&r](Duration grace) { r.store_of_metadata->set_grace(grace); });
    r.controller = std::make_unique<cluster::Controller>(r.world, *r.store_of_metadata, *r.state,
                                                         *r.pulse, r.layout, r.rpc);
  }
  r.state->on_change([&r] {
    r.pulse->watch(r.state->nodes());
    if (r.controller) r.controller->look();
    cluster::stop_if_over(fencing_needs(r), r.state->nodes());
  });
  if (r.controller) r.store_of_metadata->on_role([&r] { r.controller->look(); });
  r.pulse->watch(r.state->nodes());
  r.pulse->start();
  if (r.controller) r.controller->start();
  r.errands.start("node.address_book", [&r] { cluster::keep_whom_we_know(r.world, *r.state); });
  r.errands.start("node.lonely", [&r] { cluster::ask_when_lonely(fencing_needs(r)); });
  start_membership_upkeep(r);
}

}  // namespace

membership::NodeEntry entry_of(const Rooms& r) {
  const std::string address = !r.options.advertised_node.empty() ? r.options.advertised_node
                              : r.node_server                    ? r.node_server->address()
                                                                 : r.options.node_address;
  const auto shown = [](const std::string& advertised, const std::string& bound) {
    return advertised.empty() ? bound : advertised;
  };
  return {.id = r.layout.node,
          .name = r.options.node_name,
          .address = address,
          .roles = r.options.roles,
          .zone = r.options.zone,
          .region = r.options.region,
          .state = membership::NodeState::active,
          .life = membership::NodeLife(r.layout.incarnation),
          .shards = r.world.peers.shards(),
          .streams = r.layout.streams,
          .storage = r.layout.storage_id,
          .version = membership::version_with_commit(r.options.version, r.options.commit),
          .ingress = shown(r.options.advertised_ingress, r.options.ingress_address),
          .admin = r.options.admin_address,
          .features = r.options.features};
}

Result<void> find_identity(Rooms& r) {
  bool is_new = false, creates = false;
  TRY_VOID(cluster::find_identity({.world = r.world,
                                   .options = r.options,
                                   .entry = [&r] { return entry_of(r); },
                                   .told_to_provision = r.told_to_provision,
                                   .provisioned = r.provisioned,
                                   .layout = r.layout,
                                   .known = r.known,
                                   .before_joining =
                                       [&] {
                                         is_new = true;
                                         return backup::discard_restore(r.world);
                                       },
                                   .before_creating =
                                       [&] {
                                         creates = true;
                                         return restore_if_asked(r);
                                       }}));
  if (!creates) report_unused_source(r, /*has_joined=*/is_new);
  return {};
}

Result<void> open_storage(Shard::Rooms& r) {
  TRY_VOID(r.first() ? open_first_or_say_why(r) : open_other(r));
  r.world.trace.event(io::Level::info, "node.shard.opened",
                      {{"shard", r.world.peers.self().shard},
                       {"node", r.layout.node.raw()},
                       {"partitions", r.layout.partitions},
                       {"streams", r.layout.streams},
                       {"incarnation", r.layout.incarnation}});
  return {};
}

Result<void> open_cluster(Shard::Rooms& r) {
  r.state = std::make_unique<cluster::ClusterState>(r.world, *r.metadata, r.layout);
  membership::hear_usable(r.rpc, r.state->usable(), [&r] { r.state->changed(); });
  if (!r.first()) membership::report_large_messages(r.rpc);
  TRY_VOID(r.state->open(cluster::patience_of(r.world, r.known)));
  r.chains = std::make_unique<metadata::MetadataChains>(r.world, *r.metadata);
  TRY_VOID(check_for_lost_records(r));
  r.log_servers = std::make_unique<cluster::LogServers>(
      r.rpc,
      cluster::LogServers::Needs{
          .address_of = [&r](NodeId node, PartitionId p) { return r.state->shard_of(node, p); },
          .members = [&r] { return r.state->log_servers(); }});
  r.log_server = std::make_unique<log::Server>(
      log::Server::Parts{.store_of = [&r](PartitionId partition) -> log::LogletStore* {
                           const auto found = r.loglets.find(r.layout.stream_of(partition));
                           return found == r.loglets.end() ? nullptr : found->second.get();
                         },
                         .servers = *r.log_servers,
                         .fibers = r.world.fibers,
                         .trace = r.world.trace});
  r.log_servers->serve(*r.log_server);
  r.log_cluster = std::make_unique<log::Cluster>(
      log::Cluster{.servers = *r.log_servers, .server = *r.log_server});
  std::vector<log::Place> places;
  for (const PartitionId partition : r.layout.partitions_of_shard(r.world.peers.self().shard)) {
    const auto store = r.loglets.find(r.layout.stream_of(partition));
    if (store != r.loglets.end()) {
      places.push_back({.partition = partition, .store = *store->second});
    }
  }
  r.log_sweeper = std::make_unique<log::Sweeper>(log::Sweeper::Parts{.places = std::move(places),
                                                                     .chains = *r.chains,
                                                                     .fibers = r.world.fibers,
                                                                     .trace = r.world.trace});
  r.log_sweeper->start();
  if (r.first()) watch_the_cluster(r);
  return {};
}

void open_administration(Rooms& r) {
  r.discovery = std::make_unique<registry::Discovery>(
      r.world.http, r.world.fibers,
      registry::DiscoveryOptions{.cluster_name = r.options.cluster_name,
                                 .answer_within = r.options.discovery_timeout});
  r.registry = std::make_unique<registry::Registry>(
      registry::Registry::Needs{.metadata = *r.metadata,
                                .discovery = *r.discovery,
                                .fibers = r.world.fibers,
                                .clock = r.world.clock,
                                .random = r.world.random,
                                .features = [&r] { return r.state->nodes().features; },
                                .protocol_offered = r.options.protocol_v7 ? 7U : 6U,
                                .schema = &r.schema->copy(),
                                .packs_revisions = true,
                                .routing_headers = r.options.deployment_routing_headers});
  r.admin_registry =
      std::make_unique<AdminRegistry>(r.world, *r.registry, *r.schema, r.rpc, *r.state);
  r.admin_schedules =
      std::make_unique<AdminSchedules>(r.world.fibers, *r.query_source, *r.state, r.handlers.get());
  admin::Needs needs{.clock = r.world.clock,
                     .fibers = r.world.fibers,
                     .random = r.world.random,
                     .trace = r.world.trace,
                     .registry = *r.admin_registry,
                     .partitions = r.partitions,
                     .queries = *r.query_source,
                     .schedules = r.admin_schedules.get(),
                     .subscriptions = r.subscriptions.get(),
                     .features = [&r] { return r.state->nodes().features; }};
  const admin::Options options{
      .version = r.options.version,
      .ingress_endpoint =
          admin::url_of(r.options.advertised_ingress.empty() ? r.options.ingress_address
                                                             : r.options.advertised_ingress),
      .cluster_name = r.options.cluster_name,
      .metadata_members = [&r] { return cluster::member_numbers(r.state->nodes()); },
      .handler_defaults = r.options.invocation_defaults,
      .protocol_v7 = r.options.protocol_v7,
      .bound_ingress =
          [&r] { return r.ingress_server ? r.ingress_server->address() : std::string(); }};
  r.jobs = std::make_unique<jobs::Service>(jobs::Service::Parts{
      .world = r.world,
      .metadata = *r.metadata,
      .queries = *r.query_source,
      .is_enabled = [&r] { return r.state->nodes().features >= wire::release_3; },
      .try_action =
          [needs, options](const admin::JobRequest& job, const wire::InvocationId& id) {
            admin::FixedRequest unused;
            return admin::act(needs, options, job.action, id, unused, job.options,
                              /*is_dry_run=*/true);
          },
      .unknown_name_in =
          [&r](std::string_view filter) {
            return r.state->nodes().features >= wire::repairs ? std::string()
                                                              : query::name_of_level_12_in(filter);
          }});
  needs.jobs = r.jobs.get();
  if (r.store_of_metadata) {
    r.job_runner = std::make_unique<jobs::Runner>(jobs::Runner::Parts{
        .world = r.world,
        .metadata = *r.metadata,
        .admin = needs,
        .leads = [&r] { return r.store_of_metadata->leads(); },
        .may_defer = [&r] { return r.state->nodes().features >= wire::release_8; },
        .admin_options = options});
    r.job_runner->start();
  }
  r.admin = std::make_unique<admin::Admin>(needs, options);
}

}  // namespace perdure::node
