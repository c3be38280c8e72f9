#include "engine/backup/restore.h"

#include <string>
#include <utility>

#include "engine/backup/bucket_source.h"
#include "engine/backup/histories.h"
#include "engine/backup/parallel.h"
#include "engine/backup/seed.h"
#include "engine/backup/window.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/wire/time_text.h"

namespace perdure::backup {
namespace {

constexpr Duration first_contact_timeout = std::chrono::seconds(10);  // a wrong URL fails soon
constexpr Duration download_timeout = std::chrono::seconds(60);
constexpr Duration progress_every = std::chrono::seconds(2);
constexpr std::size_t restored_at_a_time = 4;  // partitions
constexpr int restore_attempts_max = 3;

class Restore {
 public:
  Restore(io::World& world, io::Objects& bucket, std::uint32_t features)
      : world_(world), bucket_(bucket), features_(features) {}

  Result<Choice> choose(std::string_view wanted, std::string_view cluster_name) {
    Repository repository(bucket_, world_.fibers, first_contact_timeout);
    TRY(histories, load_histories(repository));
    TRY(choice, choose_point_or_time(repository, histories, wanted, world_.clock.wall()));
    const Catalog& catalog = choice.catalog;
    if (!cluster_name.empty() && catalog.cluster_name != cluster_name) {
      return fail(Code::invalid, "the backup is of cluster '" + catalog.cluster_name + "', not '" +
                                     std::string(cluster_name) +
                                     "'; check the URL, or set --cluster-name to the backup's");
    }
    if (catalog.features > features_) {
      return fail(Code::invalid, "the backup uses feature level " +
                                     std::to_string(catalog.features) +
                                     ", but this release supports only level " +
                                     std::to_string(features_) + "; use a newer release");
    }
    if (histories.size() > 1) {
      world_.trace.event(
          io::Level::warn, "backup.restore.chosen",
          {{"cluster", hex_id(catalog.cluster)},
           {"restored_from",
            catalog.origin.cluster != 0 ? hex_id(catalog.origin.cluster) : "nothing"},
           {"why",
            "the URL also has backups of other clusters; `perdure backup list` shows them, and "
            "--restore-to selects one"}});
    }
    return std::move(choice);
  }

  Result<void> run(const Choice& choice) {
    const std::string name = point_name(choice.catalog.cluster, choice.point.number);
    TRY_VOID(begin_restore(world_));
    world_.trace.event(io::Level::info, "backup.restore.started",
                       {{"point", name},
                        {"taken", wire::instant_text(choice.point.at, 3, "Z")},
                        {"partitions", choice.catalog.partitions()}});
    done_ = downloaded_ = 0;
    io::Group reporting(world_.fibers);
    reporting.start("backup.progress", [&] { report_progress(choice.catalog.partitions()); });
    Result<void> restored = download(choice);
    reporting.stop();
    if (!restored) {
      (void)discard_restore(world_);  // the next start repeats it
      return restored;
    }
    world_.trace.event(io::Level::info, "backup.restore.done",
                       {{"point", name}, {"downloaded_bytes", downloaded_}});
    return {};
  }

 private:
  Result<void> download(const Choice& choice) {
    const Catalog& catalog = choice.catalog;
    const Point& point = choice.point;
    Repository repository(bucket_, world_.fibers, download_timeout);
    Seed seed{.cut = point.cut,
              .epochs = std::vector<Epoch>(catalog.partitions()),
              .schema = {},
              .origin = {.cluster = catalog.cluster, .generation = catalog.generation},
              .at = point.at};
    if (point.schema_version > 0) {
      TRY(schema, repository.get(Keys(catalog.cluster).schema(point.schema_version)));
      seed.schema = std::move(schema);
    }
    const auto restore_partition = [&](std::size_t p) -> Result<void> {
      const PartitionId id(p);
      BucketSource source(repository, catalog, point, id, &downloaded_);
      tables::Snapshots snapshots(world_.disk, world_.trace, id);
      TRY_VOID(snapshots.open());
      const processor::Owner owner{
          .partition = id, .partitions = catalog.partitions(), .features = features_};
      TRY(rebuilt, rebuild(world_, owner, source, {.through = point.cut[p]}, snapshots));
      seed.epochs[p] = rebuilt.epoch;
      ++done_;
      return {};
    };
    TRY_VOID(for_each_index(world_.fibers, "backup.restore", catalog.partitions(),
                            restored_at_a_time, restore_partition));
    return save_seed(world_, seed);
  }

  void report_progress(std::size_t partitions) {
    while (world_.fibers.sleep_until(world_.fibers.now() + progress_every)) {
      world_.trace.event(
          io::Level::info, "backup.restore.progress",
          {{"partitions_done", done_}, {"of", partitions}, {"downloaded_bytes", downloaded_}});
    }
  }

  io::World& world_;
  io::Objects& bucket_;
  const std::uint32_t features_;
  std::uint64_t done_ = 0, downloaded_ = 0;
};

// If the original is still running, it may delete objects of its latest point during the restore.
Result<void> restore_with_retries(io::World& world, const Options& options,
                                  std::string_view cluster_name, std::uint32_t features) {
  TRY(bucket, options.open(world, options.restore_from));
  Restore restore(world, *bucket, features);
  TRY(choice, restore.choose(options.restore_to, cluster_name));
  for (int attempt = 1;; ++attempt) {
    Result<void> done = restore.run(choice);
    if (done || done.error().code != Code::corrupt || attempt == restore_attempts_max) return done;
    TRY(again, restore.choose(options.restore_to, cluster_name));
    if (again.point.from == choice.point.from &&
        again.point.schema_version == choice.point.schema_version) {
      return fail(Code::corrupt, done.error().detail +
                                     "; `perdure backup verify` shows which restore points are "
                                     "intact, and --restore-to selects one");
    }
    world.trace.event(io::Level::warn, "backup.restore.overtaken", {{"why", done.error().detail}});
    choice = std::move(again);
  }
}

}  // namespace

Result<void> restore(io::World& world, const Options& options, std::string_view cluster_name,
                     std::uint32_t features) {
  Result<void> done = restore_with_retries(world, options, cluster_name, features);
  if (!done) done.error().detail.insert(0, "cannot restore from " + options.restore_from + ": ");
  return done;
}

}  // namespace perdure::backup
