#include "engine/backup/seed.h"

#include <span>
#include <utility>

#include "engine/backup/format.h"
#include "engine/backup/ownership.h"
#include "engine/backup/rebuild.h"
#include "engine/base/bytes.h"
#include "engine/cluster/bootstrap.h"
#include "engine/cluster/identity.h"
#include "engine/cluster/plan.h"
#include "engine/io/disk.h"
#include "engine/io/trace.h"
#include "engine/metadata/metadata_chains.h"
#include "engine/metadata/metadata_update.h"
#include "engine/registry/registry.h"

namespace perdure::backup {
namespace {

constexpr std::string_view seed_file = "restore", snapshots_folder = "snapshots";

Result<void> ignore_absent(Result<void> done) {
  return !done && done.error().code == Code::not_found ? Result<void>() : done;
}

Result<bool> has_entries(io::Disk& disk, std::string_view folder) {
  const auto names = disk.list(folder);
  if (!names && names.error().code != Code::not_found) return std::unexpected(names.error());
  return names && !names->empty();
}

Result<Seed> read_seed(io::File& file) {
  TRY(size, file.size());
  std::string bytes(size, '\0');
  TRY(got, file.read(0, std::as_writable_bytes(std::span(bytes))));
  bytes.resize(got);
  const Result<std::string> body = unseal(seed_file, std::move(bytes));
  if (body) return wire::decode<Seed>(*body);
  return fail(Code::corrupt,
              "the file 'restore' in the data directory is damaged; restore again into an empty "
              "directory");
}

// The log continues after the cut: one empty, sealed loglet, which the first leader replaces.
log::Chain chain_after(PartitionId partition, Lsn cut) {
  const log::Loglet empty{.id = log::loglet_id(partition, 1),
                          .base = cut.next(),
                          .nodeset = {{.node = cluster::founder, .zone = {}, .region = {}}},
                          .replication = {.copies = 1},
                          .sequencer = cluster::founder};
  return {.loglets = {empty}, .trim_point = cut, .sealed_tail = cut.next()};
}

std::vector<metadata::Write> writes_of(const Seed& seed, cluster::ClusterConfig config) {
  config.partitions = seed.cut.size();
  if (seed.is_original_running) config.paused_by = cluster::paused_by_restore;
  std::vector<metadata::Write> writes;
  const auto add = [&writes](std::string_view key, std::string value) {
    writes.push_back({.key = std::string(key), .expected = 0, .value = std::move(value)});
  };
  add(cluster::cluster_key, wire::encode(config));
  add(ownership_key, wire::encode(Ownership{.origin = seed.origin, .writers = {}}));
  if (!seed.schema.empty()) add(registry::schema_key, seed.schema);
  // The founder has the only copy. Placement removes a replica only after others have its data.
  cluster::Plan plan;
  for (std::size_t p = 0; p < seed.cut.size(); ++p) {
    const PartitionId id(p);
    plan.lines.push_back(
        {.partition = id, .replicas = {cluster::founder}, .leader = cluster::founder});
    add(metadata::chain_key(id), wire::encode(chain_after(id, seed.cut[p])));
    add(cluster::epoch_key(id), wire::encode(cluster::PartitionEpoch{.restored = seed.epochs[p]}));
  }
  add(cluster::plan_key, wire::encode(plan));
  return writes;
}

}  // namespace

Result<void> begin_restore(io::World& world) {
  // A database that has failed may bring back scratch tables that discard_restore() did not see.
  TRY_VOID(remove_leftovers(world, [](PartitionId) { return true; }));
  TRY(families, world.tables.list());
  TRY(has_snapshots, has_entries(world.disk, snapshots_folder));
  TRY(has_log, has_entries(world.disk, "wal"));
  if (!families.empty() || has_snapshots || has_log) {
    return fail(Code::invalid, "the data directory is not empty");
  }
  TRY(file, world.disk.open(seed_file, io::Open::create));
  TRY_VOID(file->sync());
  return world.disk.sync_folder("");
}

Result<void> save_seed(io::World& world, const Seed& seed) {
  CHECK(seed.cut.size() == seed.epochs.size());
  TRY(file, world.disk.open(seed_file, io::Open::existing));
  TRY_VOID(file->truncate(0));
  return file->write_and_sync(0, as_bytes(seal(seed_file, wire::encode(seed))));
}

Result<Seed> load_seed(io::World& world) {
  TRY(file, world.disk.open(seed_file, io::Open::existing));
  return read_seed(*file);
}

Result<void> discard_restore(io::World& world) {
  if (const auto file = world.disk.open(seed_file, io::Open::existing); !file) {
    return ignore_absent(std::unexpected(file.error()));
  }
  TRY(has_log, has_entries(world.disk, "wal"));
  if (has_log) return {};  // the marker was lost, which the caller reports
  TRY_VOID(remove_leftovers(world, [](PartitionId) { return true; }));
  TRY_VOID(ignore_absent(world.disk.remove_folder(snapshots_folder)));
  TRY_VOID(world.disk.sync_folder(""));
  TRY_VOID(world.disk.remove(seed_file));
  return world.disk.sync_folder("");
}

Result<void> apply_seed(io::World& world, metadata::Metadata& store,
                        cluster::ClusterConfig config) {
  auto file = world.disk.open(seed_file, io::Open::existing);
  if (!file) return ignore_absent(std::unexpected(file.error()));
  const Instant deadline = world.clock.steady() + cluster::open_patience;
  TRY(existing, store.get(cluster::cluster_key, deadline));
  if (existing.version == 0) {
    TRY(seed, read_seed(**file));
    metadata::Proposal proposal = metadata::new_proposal(world);
    proposal.writes = writes_of(seed, config);
    TRY_VOID(store.compare_and_set(std::move(proposal), deadline));
    world.trace.event(io::Level::info, "backup.restore.applied", {{"partitions", seed.cut.size()}});
  }
  file->reset();
  TRY_VOID(world.disk.remove(seed_file));
  return world.disk.sync_folder("");
}

}  // namespace perdure::backup
