#include "sim/perdure/workloads/backup/cluster_backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "engine/backup/verify.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/properties.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/workloads/requests.h"

namespace perdure::sim {

backup::Options draw_backup_options(Experiment& experiment) {
  Dice dice = experiment.dice("backup.options");
  const auto limit = [&](const std::string& name, std::uint64_t drawn) {
    return experiment.setting("limit." + name, drawn);
  };
  const auto limit_ms = [&](const std::string& name, std::uint64_t least, std::uint64_t most) {
    return experiment.setting_ms("limit." + name + "_ms",
                                 std::chrono::milliseconds(dice.log_between(least, most)));
  };
  backup::Options options{.destination = "sim://bucket"};
  options.archive_every = limit_ms("archive_every", 100, 2000);
  options.backlog_bytes_max =
      limit("archive_backlog_bytes", dice.below(3) == 0 ? 2048 : options.backlog_bytes_max);
  options.segment_bytes = limit("archive_segment_bytes", dice.log_between(1024, 64 << 10));
  options.snapshot_every = limit_ms("snapshot_every", 1000, 30'000);
  options.snapshot_log_bytes = limit("snapshot_log_bytes", dice.log_between(2048, 128 << 10));
  options.snapshot_bytes_per_second =
      limit("snapshot_bandwidth", dice.log_between(64 << 10, 16 << 20));
  options.point_every = limit_ms("point_every", 2000, 30'000);
  options.retention = {
      .snapshots = static_cast<std::uint32_t>(limit("snapshots_retained", 1 + dice.below(3))),
      .points = static_cast<std::uint32_t>(limit("points_retained", 1 + dice.below(4)))};
  options.cleanup_every = limit_ms("cleanup_every", 200, 5000);
  options.verify_every = limit_ms("verify_every", 2000, 20'000);
  options.retention.window = std::chrono::milliseconds(experiment.extra(
      "limit.restore_window_ms", dice.below(3) == 0 ? 0 : dice.log_between(500, 20'000)));
  return options;
}

decltype(backup::Options::open) bucket_opener(const GuardedBucket::OnWrite& on_write) {
  return
      [on_write](const io::World& world, std::string_view) -> Result<std::unique_ptr<io::Objects>> {
        return std::make_unique<GuardedBucket>(world.objects, on_write);
      };
}

ClusterBackup::ClusterBackup(Experiment& experiment)
    : universe_(experiment.universe()),
      options_(draw_backup_options(experiment)),
      bucket_(universe_, ledger_,
              [this](Finding finding) { universe_.loop.report(std::move(finding)); }) {
  universe_.recorder.watch([this](std::string_view host, std::string_view mark) {
    if (mark == "backup.damage.found" && !bucket_.was_damaged()) {
      universe_.loop.report(
          {.check = "backup-false-alarm",
           .subject = "bucket",
           .detail = fmt::format("{} has found damage in an intact bucket", host)});
    }
    if (mark == "node.checkpoint.done" || mark == "backup.log.uploaded" ||
        mark == "backup.snapshot.uploaded") {
      check_claims(universe_.host(host));
    }
  });
}

void ClusterBackup::configure_original(Host& host, node::Options& options) {
  options.witness = &ledger_.witness(host, *options.witness);
  options.backup = options_;
  options.backup.open = bucket_opener([](std::string_view) {});
}

void ClusterBackup::configure_restored(node::Options& options) {
  options.backup = options_;
  options.backup.restore_from = options_.destination;
  options.backup.open =
      bucket_opener([this](std::string_view key) { bucket_.check_isolated(key); });
}

std::map<PartitionId, Lsn> ClusterBackup::latest_cut() const {
  std::map<PartitionId, Lsn> cut;
  const backup::Catalog* const catalog = bucket_.catalog(bucket_.original());
  if (catalog == nullptr || !catalog->latest || catalog->latest->schema_version == 0) return cut;
  for (const Lsn lsn : catalog->latest->cut) cut.emplace(PartitionId(cut.size()), lsn);
  return cut;
}

Lsn ClusterBackup::kept_for_restored(PartitionId partition) const {
  return std::max(latest_cut().at(partition), bucket_.newest_snapshot(partition, running_));
}

Lsn ClusterBackup::newest_of_restored(PartitionId partition) const {
  return running_ == 0 || running_ == bucket_.original()
             ? Lsn(0)
             : bucket_.newest_snapshot(partition, running_);
}

std::string ClusterBackup::unarchived() {
  const std::map<PartitionId, Lsn> cut = latest_cut();
  for (const auto& [partition, archived] : cut) {
    Lsn last = archived;
    while (ledger_.at(partition, last.next()) != nullptr) last = last.next();
    if (archived >= awaited_.emplace(partition, last).first->second) continue;
    return fmt::format("the backup of partition {} stays at LSN {} of {}", partition.raw(),
                       archived.raw(), last.raw());
  }
  return cut.empty() ? "there is no restore point with a schema" : "";
}

void ClusterBackup::damage_bucket(Dice dice) {
  universe_.recorder.count("check.backup.damaged", 1);
  for (std::uint64_t left = dice.between(1, 3); left > 0; --left) bucket_.damage_one(dice);
}

void ClusterBackup::lose_catalog_after_point(const std::string& node) {
  constexpr Duration timeout = std::chrono::seconds(30);
  const auto is_done = std::make_shared<bool>(false);
  universe_.add_host({.name = "archivist", .helper = true}).start(on_shard_0([=](io::World& world) {
    const Asked request{.authority = node + ":5122",
                        .method = "POST",
                        .target = "/cluster/backup",
                        .body = R"({"request":1})"};
    const Result<Answered> response = ask(world, request, world.fibers.now() + timeout);
    *is_done = response && response->body.contains(R"("created":")");
  }));
  if (!universe_.run_until(universe_.loop.now() + nanos(timeout), [&] { return *is_done; })) return;
  universe_.recorder.count(property::its_word, 1);
  universe_.recorder.count("check.backup.catalogs_lost", 1);
  bucket_.lose_catalog();
}

void ClusterBackup::start_verifying() {
  universe_.add_host({.name = "verifier", .helper = true})
      .start(on_shard_0([this](io::World& world) {
        backup::Repository repository(world.objects, world.fibers, std::chrono::seconds(10));
        const backup::Catalog catalog = *bucket_.catalog(bucket_.original());
        const auto verified = backup::verify(repository, catalog, backup::points_of(catalog),
                                             [](std::size_t, std::uint64_t) {});
        universe_.recorder.count("check.backup.verified", 1);
        if (verified && verified->problems.empty() &&
            std::ranges::count(verified->restorable, false) == 0)
          return;
        universe_.loop.report({.check = "backup-verifies",
                               .subject = "bucket",
                               .detail = verified ? fmt::format("an intact backup is rejected: {}",
                                                                fmt::join(verified->problems, "; "))
                                                  : verified.error().detail});
      }));
}

void ClusterBackup::check_claims(Host& host) {
  for (const ShardView& shard : shards_on(host)) {
    const backup::Catalog* const catalog = bucket_.catalog(shard.layout().fingerprint);
    if (!shard.archive() || catalog == nullptr) continue;
    running_ = shard.layout().fingerprint;
    for (PartitionId partition(0); partition.raw() < catalog->partitions();
         partition = PartitionId(partition.raw() + 1)) {
      const auto claimed = shard.archive()->trim_limits(partition, /*log_bytes=*/0);
      const backup::Catalog* const lost = bucket_.lost_catalog();
      const Lsn archived = std::max(catalog->archived(partition),
                                    lost != nullptr ? lost->archived(partition) : Lsn(0));
      if (claimed.archived <= archived &&
          claimed.snapshot <= bucket_.newest_snapshot(partition, running_))
        continue;
      universe_.loop.report(
          {.check = "backup-claim",
           .subject = "archiver",
           .detail = fmt::format("{} would trim partition {} further than the catalog allows",
                                 host.name(), partition.raw())});
    }
  }
}

}  // namespace perdure::sim
