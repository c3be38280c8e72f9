#include "sim/perdure/workloads/backup/recovery_drill.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <memory>
#include <utility>

#include "engine/wal/storage_marker.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/tables/tables.h"
#include "sim/framework/world/guests.h"

namespace perdure::sim {
namespace {

class SurvivorFolder final : public io::Disk {
 public:
  SurvivorFolder(io::Disk& disk, std::string folder) : disk_(disk), folder_(std::move(folder)) {}

  Result<std::unique_ptr<io::File>> open(std::string_view path, io::Open mode) override {
    return disk_.open(full(path), mode);
  }
  Result<void> rename(std::string_view from, std::string_view to) override {
    return disk_.rename(full(from), full(to));
  }
  Result<void> remove(std::string_view path) override { return disk_.remove(full(path)); }
  Result<void> make_folder(std::string_view path) override { return disk_.make_folder(full(path)); }
  Result<void> remove_folder(std::string_view path) override {
    return disk_.remove_folder(full(path));
  }
  Result<void> sync_folder(std::string_view path) override { return disk_.sync_folder(full(path)); }
  Result<std::vector<std::string>> list(std::string_view path) override {
    return disk_.list(full(path));
  }
  Result<std::uint64_t> bytes_free() override { return disk_.bytes_free(); }

 private:
  std::string full(std::string_view path) const {
    return path.empty() ? folder_ : fmt::format("{}/{}", folder_, path);
  }

  io::Disk& disk_;
  const std::string folder_;
};

void copy_after_power_cut(DiskStore from, DiskStore& to, const std::string& folder) {
  from.power_loss();
  from.heal();
  CHECK(to.make_folder(folder).has_value());
  for (const DiskStore::Entry& entry : from.all_entries()) {
    const std::string copy = fmt::format("{}/{}", folder, entry.path);
    if (entry.is_folder) {
      CHECK(to.make_folder(copy).has_value());
      continue;
    }
    const DiskStore::Inode file = to.open(copy, io::Open::create_new).value();
    CHECK(to.write(file, 0, from.bytes(entry.path).value()).has_value());
    CHECK(to.sync(file, to.write_number()).has_value());
    to.release(file);
  }
}

}  // namespace

RecoveryDrill::RecoveryDrill(Experiment& experiment, CheckedCluster& cluster)
    : experiment_(experiment),
      replicas_(cluster.replicas()),
      applied_(replicas_.last_applied()),
      host_(experiment.universe().add_host({.name = "recovery"})) {
  Dice dice = experiment.dice("recovery.survivors");
  const std::vector<Host*>& nodes = cluster.fleet().hosts();
  const std::uint64_t all = (std::uint64_t{1} << nodes.size()) - 1;
  const std::uint64_t chosen = dice.below(3) == 0 ? all : dice.between(1, all);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    // It cannot know that a directory is an old copy, or lacks what its damage has taken.
    const bool survives = (chosen >> i & 1) != 0 && !nodes[i]->lost_data();
    // The command refuses the directory of a node that has not joined yet.
    const bool has_joined = nodes[i]->disk().durable(wal::marker_path) != nullptr;
    has_all_data_ = has_all_data_ && survives && has_joined;
    if (!survives) continue;
    survivors_.push_back(nodes[i]->name());
    copy_after_power_cut(nodes[i]->disk(), host_.disk(), survivors_.back());
  }
  host_.start(on_shard_0([this](io::World& world) {
    if (is_finished_) return;  // A later blackout has restarted the host.
    io::Group command(world.fibers);
    if (!survivors_.empty())
      command.start("recovery", [&] { check(world, recover(world)); }, io::Stack::large);
    command.join();
    is_finished_ = true;
  }));
}

Result<tools::Recovered> RecoveryDrill::recover(io::World& world) const {
  std::vector<std::unique_ptr<SurvivorFolder>> disks;
  std::vector<std::unique_ptr<tools::LogDirectory>> logs;
  const auto run = [&]() -> Result<tools::Recovered> {
    tools::RecoverOptions options = {.progress = [](std::size_t, std::size_t) {}};
    for (const std::string& name : survivors_) {
      io::Disk& disk = *disks.emplace_back(std::make_unique<SurvivorFolder>(world.disk, name));
      TRY(opened, tools::LogDirectory::open(disk, world.fibers, world.trace));
      options.survivors.push_back({.disk = disk, .logs = *logs.emplace_back(std::move(opened))});
    }
    return tools::recover(world, options);
  };
  Result<tools::Recovered> recovered = run();
  for (const auto& each : logs) each->close();
  return recovered;
}

void RecoveryDrill::check(io::World& world, const Result<tools::Recovered>& recovered) {
  if (host_.dying() || experiment_.universe().loop.stopped()) return;
  Recorder& recorder = experiment_.universe().recorder;
  recorder.count(recovered ? "check.recovery.done" : "check.recovery.refused", 1);
  if (!recovered) {
    if (has_all_data_) report("recover-works", recovered.error().detail);
    return;
  }
  for (const auto& [partition, applied] : applied_) {
    const tools::RecoveredPartition& result = recovered->partitions.at(partition.raw());
    const bool is_complete = result.outcome == tools::RecoveredPartition::Outcome::complete;
    if (!is_complete && !has_all_data_) continue;
    recorder.count("check.recovery.complete", 1);
    std::string wrong;
    if (result.applied < applied)
      wrong = fmt::format("ends at LSN {}, but LSN {} was applied", result.applied.raw(),
                          applied.raw());
    // A later record was not committed, and the cluster may have replaced it.
    if (result.applied == applied) wrong = wrong_rows(world, partition, applied);
    if (wrong.empty()) continue;
    return report(is_complete ? "recover-report" : "recover-works",
                  fmt::format("partition {} {}", partition.raw(), wrong));
  }
}

std::string RecoveryDrill::wrong_rows(io::World& world, PartitionId partition, Lsn applied) {
  const std::string family = fmt::format("recovered-{}", partition.raw());
  tables::Snapshots snapshots(world.disk, world.trace, partition);
  if (const Result<void> opened = snapshots.open(); !opened)
    return "has no snapshots: " + opened.error().detail;
  if (const auto restored = snapshots.restore(world.tables, family); !restored)
    return "cannot be opened: " + restored.error().detail;
  MirrorRows rows;
  (void)host_.visit_rows(
      family, [&rows](const std::string& key, const std::string& value) { rows.set(key, &value); });
  if (rows.digest() == replicas_.digest_at(partition, applied)) return "";
  return fmt::format("has other rows than the cluster had at LSN {}", applied.raw());
}

void RecoveryDrill::report(std::string check, std::string detail) {
  experiment_.report({.check = std::move(check),
                      .subject = "recover",
                      .detail = fmt::format("from {}: {}", fmt::join(survivors_, ", "), detail)});
}

}  // namespace perdure::sim
