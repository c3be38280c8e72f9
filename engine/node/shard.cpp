#include "engine/node/shard.h"

#include <algorithm>
#include <optional>

#include "engine/cluster/bootstrap.h"
#include "engine/cluster/progress.h"
#include "engine/io/clock.h"
#include "engine/io/disk.h"
#include "engine/io/http.h"
#include "engine/io/memory.h"
#include "engine/io/names.h"
#include "engine/io/peers.h"
#include "engine/io/random.h"
#include "engine/io/tables.h"
#include "engine/io/trace.h"
#include "engine/node/admin_port.h"
#include "engine/node/backups.h"
#include "engine/node/budgets.h"
#include "engine/node/clock_watch.h"
#include "engine/node/disk_watch.h"
#include "engine/node/health_watch.h"
#include "engine/node/knobs.h"
#include "engine/node/monitoring.h"
#include "engine/node/node_port.h"
#include "engine/node/opening.h"
#include "engine/node/overload.h"
#include "engine/node/redundancy_checks.h"
#include "engine/node/rollback_watch.h"
#include "engine/node/rooms.h"
#include "engine/replica/snapshot_fetch.h"
#include "engine/scrub/eraser.h"
#include "engine/wire/features.h"

namespace perdure::node {
namespace {

constexpr Duration handover_time_max = std::chrono::seconds(2);
// A small reader may meet a large value, which it holds until it has given up.
constexpr std::uint64_t small_reader_cost = 512 << 10;

io::World with_clock(const io::World& world, io::Clock& clock) {
  return {.clock = clock,
          .disk = world.disk,
          .fibers = world.fibers,
          .http = world.http,
          .names = world.names,
          .objects = world.objects,
          .peers = world.peers,
          .random = world.random,
          .streams = world.streams,
          .tables = world.tables,
          .trace = world.trace};
}

invoker::Options invoker_options(const Options& options) {
  // A journal's size is unknown until it is read, and may be that of the largest message.
  const std::size_t readers = options.budgets.attempts_bytes / options.request_bytes_max;
  return {.attempts_max = options.concurrent_invocations_max,
          .bytes_max = options.budgets.attempts_bytes,
          .message_bytes_max = static_cast<std::uint32_t>(options.request_bytes_max),
          .state_bytes_max = static_cast<std::uint32_t>(options.request_bytes_max),
          .protocol_version_cap = options.protocol_v7 ? 7u : 6u,
          .additional_headers = {{"x-restate-cluster-name", options.cluster_name}},
          .defaults = options.invocation_defaults,
          .readers_max = std::clamp<std::size_t>(readers, 2, invoker::Options().readers_max),
          .incoming_bytes_max = options.budgets.attempts_bytes / 2,
          .memory = options.memory,
          // The other half is for the lanes of flow control.
          .waiting_max = options.budgets.backlog_max.value_or(SIZE_MAX) / 2,
          .small_readers_max =
              std::clamp<std::size_t>(options.budgets.attempts_bytes / small_reader_cost, 8, 64)};
}

serverless::Options serverless_options(const Options& options) {
  serverless::Options budgeted = options.serverless;
  budgeted.buffered_bytes_max =
      std::min(budgeted.buffered_bytes_max, options.budgets.attempts_bytes / 4);
  return budgeted;
}

ingress::Options ingress_options(const Options& options) {
  return {.body_bytes_max = options.request_bytes_max,
          .bodies_bytes_max = options.budgets.request_bodies_bytes,
          .requests_max = options.concurrent_requests_max,
          .retry_pause = std::chrono::milliseconds(20),
          .retry_pause_max = std::chrono::milliseconds(200),
          .handler_defaults = options.invocation_defaults};
}

tables::CheckpointOptions checkpoint_options(const Options& options) {
  return {.dirty_bytes_max = options.dirty_bytes_max,
          .log_bytes_max = options.checkpoint_log_bytes,
          .age_max = options.checkpoint_every,
          .shared_bytes_max = options.dirty_bytes_max * 2};
}

// Of a cluster of one: it serves when it leads, or says why it cannot.  With several nodes
// others may have to come first.  Large tables may take long to restore.
Result<void> wait_for_our_partitions(Shard::Rooms& r) {
  const bool can_be_led = r.state->replication().copies == 1 &&
                          r.is(membership::NodeRole::worker) && r.is(membership::NodeRole::log);
  if (!can_be_led) return {};
  TRY_VOID(r.state->wait_for_plan(1, r.world.clock.steady() + cluster::open_patience));
  Result<void> settled = r.replicas->wait_settled();
  if (settled || !r.replicas->can_serve_in_part()) return settled;
  r.world.trace.event(io::Level::error, "node.partition.unavailable",
                      {{"why", settled.error().detail}});
  return {};
}

// What runs handlers, and answers for the partitions wherever they are led.
void open_partitions(Shard::Rooms& r) {
  r.partitions.begin(r.layout.partitions, *r.state);
  r.state->on_change([&r] { r.partitions.follow_plan(); });
  r.partitions.serve();
  r.journal = std::make_unique<PartitionJournal>(r.partitions);
  invoker::Options observed = with_knobs(invoker_options(r.options));
  observed.telemetry = r.telemetry.get();
  observed.note_size = std::bind_front(&rpc::Rpc::note_size, &r.rpc);
  r.invoker =
      std::make_unique<invoker::Invoker>(r.world, std::move(observed), *r.journal, *r.schema);
  r.query_source = std::make_unique<routing::QuerySource>(routing::QuerySource::Parts{
      .world = r.world,
      .rpc = r.rpc,
      .state = *r.state,
      .partitions = r.partitions,
      .invoker = *r.invoker,
      .schema = *r.schema,
      .count = r.layout.partitions,
      .options = query_options(r.options.budgets),
      .kafka_consumers = [&r] {
        return r.subscriptions ? r.subscriptions->consumers() : std::vector<wire::ConsumerStatus>();
      }});
  r.query_source->serve();
  r.reads =
      std::make_unique<reads::FollowerReads>(reads::FollowerReads::Parts{.world = r.world,
                                                                         .rpc = r.rpc,
                                                                         .state = *r.state,
                                                                         .partitions = r.partitions,
                                                                         .schemas = *r.schema},
                                             invoker_options(r.options));
  r.reads->serve();
}

// The partitions that are here: from now on they follow and lead.
Result<void> open_replicas(Shard::Rooms& r) {
  r.checkpointer = std::make_unique<replica::Checkpointer>(
      r.world, checkpoint_options(r.options),
      [&r](const Error& why) { r.failure_watch.failed(why); },
      [&r] {
        return std::ranges::any_of(r.wals, [](const auto& w) { return w.second->is_full(); });
      },
      checkpointer_pause(r.options));
  r.handlers = std::make_unique<InvokerHandlers>(*r.invoker, *r.checkpointer, r.telemetry.get(),
                                                 r.schema.get());
  r.handlers->set_handler_defaults(r.options.invocation_defaults);
  r.handlers->set_paused(r.state->is_paused());
  r.state->on_change([&r] { r.handlers->set_paused(r.state->is_paused()); });
  r.partitions.admit_by([&r](const wire::Record& record, bool is_send) {
    return admit_invocations(r, record, is_send);
  });
  TRY_VOID(open_archiver(r));
  replica::ReplicaOptions options = r.options;
  options.bounds = within_budget(options.bounds, r.options.budgets,
                                 r.layout.partitions_of_shard(r.world.peers.self().shard).size());
  // A stopping node needs the rest of its drain time for the change of leader.
  const Duration limit = r.options.drain - std::min(r.options.drain / 4, handover_time_max);
  const auto prepare_handover = [&r, limit](PartitionId partition) {
    const bool leads =
        !r.stopped && r.partitions.find(partition) && r.partitions.find(partition)->leads();
    return !leads || r.invoker->prepare_handover(partition, limit);
  };
  r.replicas = std::make_unique<replica::Replicas>(
      replica::ReplicaNeeds{.world = r.world,
                            .rpc = r.rpc,
                            .options = options,
                            .layout = r.layout,
                            .state = *r.state,
                            .metadata = *r.metadata,
                            .chains = *r.chains,
                            .loglets = r.loglets,
                            .cluster = *r.log_cluster,
                            .partitions = r.partitions,
                            .handlers = *r.handlers,
                            .checkpointer = *r.checkpointer,
                            .archive = r.archiver.get(),
                            .prepare_handover = prepare_handover,
                            .knows_time = [&r] { return !r.checked_clock->is_provisional(); }});
  cluster::serve_handovers(r.rpc, prepare_handover);
  replica::serve_replicas(r.rpc, r.world, *r.replicas, r.options.snapshot_piece_bytes);
  r.state->on_change([&r] { r.replicas->look(); });
  r.replicas->start();
  r.checkpointer->start();
  start_backups(r);
  return {};
}

void start_disk_watch(Shard::Rooms& r) {
  if (entry_of(r).is_stateless()) return;
  r.disk_watch = std::make_shared<DiskWatch>(r);
  r.handlers->watch_disks(*r.state, *r.disk_watch);
  r.disk_watch->start();
}

void start_scrubber(Shard::Rooms& r) {
  if (r.options.scrub_every <= Duration::zero()) return;
  const std::uint64_t rate = r.options.scrub_bytes_per_second / r.layout.shards;
  r.scrubber = std::make_unique<scrub::Scrubber>(
      scrub::Scrubber::Needs{.world = r.world,
                             .rpc = r.rpc,
                             .node = r.layout.node,
                             .state = *r.state,
                             .wals = r.wals,
                             .log_servers = *r.log_servers,
                             .replicas = *r.replicas,
                             .checkpointer = *r.checkpointer},
      scrub::Options{.every = r.options.scrub_every,
                     .bytes_per_second = std::max<std::uint64_t>(rate, 1)});
  r.scrubber->start();
}

void start_eraser(Shard::Rooms& r) {
  if (r.options.erase_within <= Duration::zero()) return;
  r.eraser = std::make_shared<scrub::Eraser>(scrub::Eraser::Needs{.world = r.world,
                                                                  .state = *r.state,
                                                                  .wals = r.wals,
                                                                  .replicas = *r.replicas,
                                                                  .checkpointer = *r.checkpointer},
                                             r.options.erase_within);
  r.eraser->start();
}

void report_features(Shard::Rooms& r) {
  if (!r.options.on_features) return;
  const auto report = [&r] { r.options.on_features(r.state->nodes().features); };
  report();
  r.state->on_change(report);
}

void warn_of_settings_that_need_upgrade(Shard::Rooms& r) {
  const auto is_older = [](const membership::NodeEntry& node) {
    return node.state != membership::NodeState::gone && node.features < wire::repairs;
  };
  if (r.options.invocation_defaults.failure_retention.count() == 0 ||
      std::ranges::none_of(r.state->nodes().nodes, is_older))
    return;
  r.world.trace.event(
      io::Level::warn, "settings.warning",
      {{"why", "'failure-retention' has no effect until every node has been upgraded"}});
}

Result<void> open_rooms(Shard::Rooms& r) {
  r.clock_watch = std::make_shared<ClockWatch>(r);
  if (r.first()) TRY_VOID(open_node_port(r));
  r.health_watch = std::make_shared<HealthWatch>(r);
  TRY_VOID(open_storage(r));
  TRY_VOID(open_cluster(r));
  r.health_watch->start();
  TRY_VOID(r.clock_watch->start());
  report_features(r);
  if (r.first()) warn_if_no_spare(r);
  if (r.first()) warn_of_settings_that_need_upgrade(r);

  r.schema = std::make_unique<SchemaView>(r.world, *r.metadata, *r.state);
  TRY_VOID(r.schema->open(r.world.clock.steady() + cluster::open_patience));
  serve_schema_seen(r.world, r.rpc, *r.schema);
  serve_view(r);
  open_telemetry(r);

  open_partitions(r);
  TRY_VOID(open_replicas(r));
  start_scrubber(r);
  start_eraser(r);
  serve_log_verbs(r);
  start_disk_watch(r);
  if (r.state->is_alone()) TRY_VOID(wait_for_our_partitions(r));

  start_rollback_watch(r);
  r.subscriptions = open_subscriptions(r);
  r.ingress = std::make_unique<ingress::Ingress>(
      ingress::Needs{.clock = r.world.clock,
                     .fibers = r.world.fibers,
                     .random = r.world.random,
                     .trace = r.world.trace,
                     .partitions = r.partitions,
                     .schemas = *r.schema,
                     .reads = r.reads.get(),
                     .telemetry = r.telemetry.get(),
                     .memory = r.options.memory,
                     .note_size = std::bind_front(&rpc::Rpc::note_size, &r.rpc),
                     .largest_backlog =
                         [&r] {
                           const std::vector<ops::BacklogView> large = large_backlogs(r);
                           return large.empty() ? std::string() : large.front().service;
                         }},
      ingress_options(r.options));
  if (r.first()) open_administration(r);
  return {};
}

}  // namespace

// The wiring diagram: what needs nothing but the World.  The rest is made by open(),
// which knows where everything is.
Shard::Rooms::Rooms(const Options& told, const io::World& given)
    : options(told),
      checked_clock(std::make_shared<CheckedClock>(given.clock, told.max_clock_offset)),
      cloud_http(with_clock(given, *checked_clock), serverless_options(told)),
      world(cloud_http.world()),
      rpc(world),
      failure_watch(world.fibers),
      group_members(rpc),
      partitions(world, rpc),
      provisioned(world.fibers),
      errands(world.fibers) {}

Shard::Shard(const Options& options, const io::World& world)
    : rooms_(std::make_unique<Rooms>(options, world)) {}

Shard::~Shard() = default;

// A disk that fails while the shard waits for other nodes ends the wait: they may be waiting
// for this one, which takes a new process.
Result<void> Shard::open() {
  Rooms& r = *rooms_;
  std::optional<Result<void>> opened;
  io::Group opening(r.world.fibers);
  opening.start(
      "node.open",
      [&r, &opened] {
        opened = open_rooms(r);
        r.failure_watch.look();
      },
      io::Stack::large);
  const Result<void> waited = r.failure_watch.wait_unless([&opened] { return opened.has_value(); });
  opening.stop();
  if (!waited) return waited;
  return *opened;
}

Result<Addresses> Shard::listen(const std::string& ingress_address) {
  Rooms& r = *rooms_;
  Addresses bound;
  if (r.node_server) bound.node = r.node_server->address();
  if (r.is(membership::NodeRole::ingress)) {
    TRY(ingress, open_port(r, Port::ingress, ingress_address,
                           [&r](io::Exchange& e) { r.ingress->serve(e); }));
    r.ingress_server = std::move(ingress);
    bound.ingress = r.ingress_server->address();
  }
  if (r.first() && r.is(membership::NodeRole::admin)) {
    TRY(admin, open_port(r, Port::admin, r.options.admin_address,
                         [&r](io::Exchange& e) { serve_admin_port(r, e); }));
    r.admin_server = std::move(admin);
    bound.admin = r.admin_server->address();
  }
  r.phase = ops::NodeFacts::Phase::serving;
  return bound;
}

Error Shard::wait_until_failed() { return rooms_->failure_watch.wait(); }

// Others lead on, if there are any.
void Shard::drain() {
  Rooms& r = *rooms_;
  const Instant began = r.world.clock.steady();
  const Instant drained = began + r.options.drain;
  r.drain_deadline = drained;
  r.phase = ops::NodeFacts::Phase::stopping;
  if (r.pulse) r.pulse->leave();
  if (r.replicas && !r.state->is_alone()) (void)r.replicas->wait_until_none_leads(drained);
  // Clients of a partition that no other node takes over are served meanwhile.
  if (r.invoker) r.invoker->wait_for_steps(began + r.options.drain / 2);
  for (auto* server : {&r.ingress_server, &r.admin_server, &r.node_server}) {
    if (*server) (*server)->stop(drained);
    server->reset();
  }
}

// From the outside in: no new attempts, then nothing is applied, then nothing is written.
void Shard::stop() {
  Rooms& r = *rooms_;
  if (r.stopped) return;
  if (r.invoker && r.drain_deadline) r.invoker->finish_attempts(*r.drain_deadline);
  r.stopped = true;
  if (r.subscriptions) r.subscriptions->stop();
  if (r.invoker) r.invoker->shut_down();
  if (r.job_runner) r.job_runner->stop();
  if (r.backup_coordinator) r.backup_coordinator->stop();
  if (r.archiver) r.archiver->stop();
  if (r.reads) r.reads->stop();
  if (r.controller) r.controller->stop();
  if (r.pulse) r.pulse->stop();
  if (r.scrubber) r.scrubber->stop();
  if (r.eraser) r.eraser->stop();
  if (r.replicas) r.replicas->rest();
  if (r.checkpointer) r.checkpointer->finish();
  if (r.replicas) r.replicas->stop();
  if (r.telemetry) r.telemetry->stop();
  r.errands.stop();
  r.undoing_leave.stop();
  if (r.log_sweeper) r.log_sweeper->stop();
  r.rpc.stop();
  r.partitions.clear();
  if (r.schema) r.schema->stop();
  if (r.state) r.state->stop();
  if (r.store_of_metadata) r.store_of_metadata->stop();
  // What is still on its way to the disk is answered for yet: log_servers stays until then.
  for (auto& [stream, wal] : r.wals) {
    wal->unlisten(watched_loglet);
    wal->stop();
  }
}

void Shard::check_invariants() const {
  if (rooms_->replicas) rooms_->replicas->check_invariants();
  for (const auto& [stream, wal] : rooms_->wals) wal->check_invariants();
  if (rooms_->invoker) rooms_->invoker->check_invariants();
  if (rooms_->reads) rooms_->reads->check_invariants();
  if (rooms_->subscriptions) rooms_->subscriptions->check_invariants();
  if (rooms_->archiver) rooms_->archiver->check_invariants();
}

}  // namespace perdure::node
