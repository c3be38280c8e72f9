#include "sim/perdure/workloads/backup/migration.h"

#include <algorithm>
#include <ranges>

#include "engine/backup/rebuild.h"
#include "engine/backup/restore.h"
#include "engine/backup/seed.h"
#include "engine/io/random.h"
#include "engine/io/trace.h"
#include "engine/migration/item_json.h"
#include "engine/migration/migration.h"
#include "engine/migration/parts.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {
namespace {

constexpr Duration export_pause = std::chrono::milliseconds(330);
constexpr Duration exported_at_most = std::chrono::minutes(3);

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

bool Migration::export_live(Experiment& experiment, const Fleet& fleet, Replicas& replicas) {
  CHECK(uses_export());
  is_live_ = true;
  replicas.on_committed([this](const CommittedRecord& committed) {
    changes_ += committed.record.commands.empty() ? 0 : 1;
  });
  fleet.finish_upgrade();
  is_paused_ = true;
  fleet.hosts().front()->crash(Death::process_crash);
  fleet.hosts().front()->restart();
  universe_.add_host({.name = "live_exporter", .helper = true})
      .start(on_shard_0([this, nodes = fleet.names(), &replicas](io::World& world) {
        while (!not_exported_.empty() &&
               world.fibers.sleep_until(world.fibers.now() + export_pause)) {
          const Result<void> done = export_cluster(
              world, nodes[world.random.below("export.node", nodes.size())], replicas);
          not_exported_ = done ? "" : done.error().detail;
        }
      }));
  return comes_to_be(experiment, exported_at_most, "liveness.export",
                     [this] { return not_exported_; });
}

Result<void> Migration::export_cluster(io::World& world, const std::string& node,
                                       const Replicas& replicas) {
  const std::uint64_t changes_before = changes_;
  cut_ = replicas.last_applied();
  TRY(response, ask(world, {.authority = node + ":9070", .method = "POST", .target = "/export"},
                    world.fibers.now() + std::chrono::seconds(40)));
  std::vector<std::string> lines;
  for (const auto line : std::views::split(response.body, '\n')) {
    if (!line.empty()) lines.push_back(std::string(std::string_view(line)) + "\n");
  }
  if (lines.empty() || !lines.back().starts_with(R"({"end")"))
    return fail(Code::conflict, lines.empty() ? "the response is empty" : lines.back());
  // The export may be right even so, but its LSNs are unknown.
  if (changes_ != changes_before) return fail(Code::conflict, "the cluster keeps changing");
  TRY(first, migration::item_of_line(lines.front()));
  exported_at_ = std::get<migration::Cluster>(first).at;
  migration::PartWriter writer(world.objects, world.fibers);
  TRY_VOID(writer.begin());
  for (const std::string& line : lines) TRY_VOID(writer.add(line));
  return writer.finish();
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
    if (!is_live_) {
      const backup::Point& point = bucket_.published().at(point_);
      for (const Lsn lsn : point.cut) cut_.emplace(PartitionId(cut_.size()), lsn);
      exported_at_ = point.at;
    }
    restored.inherit(original, cut_);
    restored.repartition(cut_.size(), exported_at_, imported_);
    universe_.recorder.count(
        uses_export_ ? "check.migration.imported" : "check.migration.repartitioned", 1);
    if (is_live_) universe_.recorder.count("check.migration.live", 1);
  });
  if (!uses_export_ || is_live_) return;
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
