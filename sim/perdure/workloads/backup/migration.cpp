#include "sim/perdure/workloads/backup/migration.h"

#include <algorithm>

#include "engine/backup/rebuild.h"
#include "engine/backup/restore.h"
#include "engine/backup/seed.h"
#include "engine/io/trace.h"
#include "engine/migration/item_json.h"
#include "engine/migration/migration.h"
#include "engine/migration/parts.h"
#include "sim/framework/world/guests.h"

namespace perdure::sim {
namespace {

Result<void> export_backup(io::World& world, const backup::Options& options) {
  migration::PartWriter writer(world.objects, world.fibers);
  // The last attempt may have failed after it had written the manifest.
  if (const Result<void> begun = writer.begin(); !begun)
    return begun.error().code == Code::conflict ? Result<void>() : begun;
  TRY_VOID(backup::discard_restore(world));
  TRY_VOID(backup::restore(world, options, "", wire::features_known));
  TRY_VOID(migration::export_restored(world, [&writer](const migration::Item& item) {
    std::string line;
    migration::append_line(line, item);
    return writer.add(line);
  }));
  return writer.finish();
}

void export_until_done(io::World& world, const backup::Options& options) {
  do {
    const Result<void> done = export_backup(world, options);
    if (done) return;
    world.trace.event(io::Level::warn, "check.export.failed", {{"why", done.error().detail}});
  } while (world.fibers.sleep_until(world.fibers.now() + std::chrono::milliseconds(200)));
}

}  // namespace

Migration::Migration(Experiment& experiment, const BucketChecker& bucket)
    : universe_(experiment.universe()), bucket_(bucket) {
  Dice dice = experiment.dice("migration");
  is_enabled_ = experiment.extra("limit.migrate", dice.below(2)) != 0;
  uses_export_ = experiment.setting("limit.migrate_by_export", dice.below(2)) != 0;
  partitions_ = std::max<std::uint64_t>(
      experiment.setting("limit.migrate_to_partitions", dice.log_between(1, 7)), 1);
}

std::uint64_t Migration::old_partitions() const {
  return bucket_.catalog(bucket_.original())->partitions();
}

void Migration::start(const Replicas& original, Replicas& restored,
                      const backup::Options& restore) {
  if (!is_enabled_) return;
  has_started_ = true;
  if (partitions_ == old_partitions()) ++partitions_;
  universe_.recorder.observe([this](const TraceEvent& event) { observe(event); });
  restored.before_first_opening([this, &original, &restored] {
    const backup::Point& point = bucket_.published().at(point_);
    for (const Lsn lsn : point.cut) cut_.emplace(PartitionId(cut_.size()), lsn);
    restored.inherit(original, cut_);
    restored.repartition(cut_.size(), point.at, imported_);
    universe_.recorder.count(
        uses_export_ ? "check.migration.imported" : "check.migration.repartitioned", 1);
  });
  if (!uses_export_) return;
  universe_.add_host({.name = "exporter"}).start(on_shard_0([restore](io::World& world) {
    export_until_done(world, restore);
  }));
}

// Until the manifest is there, the first node refuses to start, and is started again.
void Migration::configure(node::Options& options) const {
  if (!has_started_) return;
  options.partitions = static_cast<std::uint32_t>(partitions_);
  options.backup.repartition = true;
  if (uses_export_)
    options.backup = {.import_from = "sim://bucket", .open_export = options.backup.open};
}

// A crash repeats the import, perhaps from a later point. The last one counts.
void Migration::observe(const TraceEvent& event) {
  if (event.name == "backup.restore.started") {
    const std::string name(event.text("point"));
    point_ = std::stoull(name.substr(name.find('-') + 1));
  }
  if (event.name != "migration.import.read" || universe_.host(event.host).dying()) return;
  first_lsn_ = Lsn(event.number("lsn"));
  imported_.assign(partitions_, {});
  for (std::uint64_t p = 0; p < partitions_; ++p) {
    (void)universe_.host(event.host)
        .visit_rows(
            backup::scratch_of(PartitionId((uses_export_ ? 0 : old_partitions()) + p)),
            [&](const std::string& key, const std::string& value) { imported_[p][key] = value; });
  }
}

}  // namespace perdure::sim
