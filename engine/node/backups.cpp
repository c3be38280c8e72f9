#include "engine/node/backups.h"

#include <memory>
#include <string>
#include <utility>

#include "engine/backup/heartbeat.h"
#include "engine/backup/rebuild.h"
#include "engine/backup/restore.h"
#include "engine/backup/seed.h"
#include "engine/base/probe.h"
#include "engine/migration/migration.h"
#include "engine/node/rooms.h"

namespace perdure::node {
namespace {

Result<void> pause_if_original_runs(io::World& world, const backup::Options& options) {
  TRY(bucket, options.open(world, options.restore_from));
  const Result<bool> is_running = backup::is_being_written(world.fibers, *bucket);
  if (!is_running) {
    return fail(is_running.error().code, "cannot tell whether a cluster still writes to " +
                                             options.restore_from + ": " +
                                             is_running.error().detail);
  }
  if (!*is_running) return {};
  PROBE("backup.restored_beside_original");
  TRY(seed, backup::load_seed(world));
  seed.is_original_running = true;
  return backup::save_seed(world, seed);
}

bool lacks_metadata_quorum(const cluster::ClusterState& state) {
  std::size_t voters = 0, usable = 0;
  for (const membership::NodeEntry& node : state.nodes().nodes) {
    if (node.state == membership::NodeState::gone || !node.has(membership::NodeRole::metadata))
      continue;
    ++voters;
    usable += state.is_usable(node.id) ? 1 : 0;
  }
  return !state.is_alone() && 2 * usable <= voters;
}

}  // namespace

Result<void> restore_if_asked(Shard::Rooms& r) {
  const backup::Options& options = r.options.backup;
  if (options.restore_from.empty() && options.import_from.empty()) return {};
  if (!r.is(membership::NodeRole::worker)) {
    return fail(Code::invalid, "the node that restores a backup or imports needs the worker role");
  }
  const bool migrates = options.repartition || !options.import_from.empty();
  IMPLIES(migrates, r.options.features >= wire::release_10);
  // The new tables have this release's feature level, so they may use its formats from the start.
  if (migrates && r.options.on_features) r.options.on_features(r.options.features);
  const migration::Shape shape{.partitions = r.options.partitions,
                               .payload_bytes_min = r.options.bounds.payload_bytes_min};
  if (options.import_from.empty()) {
    TRY_VOID(backup::restore(r.world, options, r.options.cluster_name, r.options.features));
    if (options.repartition) TRY_VOID(migration::repartition_restored(r.world, shape));
    return options.restore_beside_original ? Result<void>()
                                           : pause_if_original_runs(r.world, options);
  }
  TRY(bucket, options.open_export(r.world, options.import_from));
  Result<void> done = migration::import_export(r.world, *bucket, shape);
  if (!done) done.error().detail.insert(0, "cannot import from " + options.import_from + ": ");
  return done;
}

void report_unused_source(Shard::Rooms& r, bool has_joined) {
  const backup::Options& options = r.options.backup;
  if (options.restore_from.empty() && options.import_from.empty()) return;
  r.world.trace.event(
      has_joined ? io::Level::info : io::Level::warn,
      options.import_from.empty() ? "backup.restore.skipped" : "migration.import.skipped",
      {{"why",
        has_joined
            ? "this node has joined a cluster, and only the node that creates one loads data"
            : "the data directory already belongs to a cluster, which is served as it is; to load "
              "the data, give an empty --data-dir, and otherwise remove the flag"}});
}

Result<void> open_archiver(Shard::Rooms& r) {
  if (r.options.backup.destination.empty()) return {};
  TRY(bucket, r.options.backup.open(r.world, r.options.backup.destination));
  r.bucket = std::move(bucket);
  TRY_VOID(backup::remove_leftovers(r.world, [&r](PartitionId partition) {
    return r.layout.shard_of(partition) == r.world.peers.self().shard;
  }));
  // Replicas open before the disk is first measured, and a rebuild writes fast.
  const auto fits = [&r](std::uint64_t bytes) {
    cluster::DiskSpace space = r.state->disk();
    space.free_bytes = r.world.disk.bytes_free().value_or(UINT64_MAX);
    return space.fits(bytes);
  };
  r.archiver =
      std::make_unique<backup::Archiver>(backup::Archiver::Parts{.world = r.world,
                                                                 .rpc = r.rpc,
                                                                 .options = r.options.backup,
                                                                 .layout = r.layout,
                                                                 .bucket = *r.bucket,
                                                                 .checkpointer = *r.checkpointer,
                                                                 .features = r.options.features,
                                                                 .fits = fits});
  return {};
}

void start_backups(Shard::Rooms& r) {
  if (!r.archiver) {
    r.rpc.serve(rpc::Verb::backup_leader, [&r](std::string_view) -> Result<std::string> {
      return std::unexpected(backup::no_destination(r.layout.node));
    });
    r.rpc.serve(rpc::Verb::backup_control, [&r](std::string_view) -> Result<std::string> {
      const bool would_coordinate = r.store_of_metadata && r.store_of_metadata->leads();
      if (would_coordinate) return std::unexpected(backup::no_destination(r.layout.node));
      return fail(Code::retry_elsewhere, "it is not the coordinator");
    });
    return;
  }
  r.archiver->start(*r.replicas);
  const auto stand_in = [&r] {
    backup::stand_in_for_coordinator(r.world, *r.bucket, r.layout.fingerprint,
                                     r.options.backup.archive_every,
                                     [&r] { return lacks_metadata_quorum(*r.state); });
  };
  if (r.first()) r.errands.start("backup.stand_in", stand_in, io::Stack::large);
  if (!r.store_of_metadata) return;
  r.backup_coordinator = std::make_unique<backup::Coordinator>(
      backup::Coordinator::Parts{.world = r.world,
                                 .rpc = r.rpc,
                                 .options = r.options.backup,
                                 .layout = r.layout,
                                 .state = *r.state,
                                 .metadata = *r.store_of_metadata,
                                 .chains = *r.chains,
                                 .bucket = *r.bucket,
                                 .cluster_name = r.options.cluster_name,
                                 .schema = &r.schema->copy()});
  r.backup_coordinator->start();
}

Result<backup::Status> ask_about_backups(Shard::Rooms& r, const backup::CreateRequest& request) {
  if (!r.replicas) return fail(Code::retry_later, "this node is not in a cluster yet");
  return backup::ask_coordinator(r.world, r.rpc, *r.state, request);
}

}  // namespace perdure::node
