#include "sim/perdure/cluster/accidents.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "sim/framework/world/random.h"
#include "sim/perdure/cluster/faults_at_rest.h"
#include "sim/perdure/cluster/restart_settings.h"
#include "sim/perdure/cluster/small_disks.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;

constexpr Duration until_enlarged = std::chrono::hours(24);
// Most of them last long, so with more of them a cluster would get little work done.
constexpr std::uint64_t opt_in_kind_one_in = 8;

class AccidentDrawer {
 public:
  AccidentDrawer(Experiment& experiment, const AccidentSetting& setting)
      : experiment_(experiment), setting_(setting), nodes_(setting.shape.names()) {}

  SnapshotTimes draw() {
    add_small_disks();
    add_wrong_volumes();
    add_lost_disk();
    if (experiment_.explores()) {
      add_disk_rotation();
      add_opt_in_kinds();
    }
    return add_faults_at_rest();
  }

 private:
  bool one_in(std::uint64_t n, std::string_view stream) const {
    return experiment_.dice(stream).below(n) == 0;
  }

  void add_small_disks() {
    const std::uint64_t count = experiment_.alias(
        "limit.small_disks", dice_.below(4) == 0 ? dice_.between(1, nodes_.size()) : 0);
    const bool is_quota = experiment_.alias("limit.quotas", one_in(3, "cluster.quotas")) != 0;
    for (std::size_t i = 0; i < std::min(count, nodes_.size()); ++i) {
      Dice dice = experiment_.dice("accidents.small_disk." + nodes_[i]);
      // A node may start with more shards, whose reserve the other half of the disks then lack.
      const bool fits_any =
          restarts_change_settings(experiment_) && one_in(2, "accidents.any_shards." + nodes_[i]);
      const std::uint64_t reserve = initial_reserve(
          fits_any ? restart_shards_max : setting_.shape.shards[i], setting_.options.segment_bytes);
      experiment_.add_fault(
          {.fault = faults::SmallDisk{.host = nodes_[i],
                                      .free_bytes = reserve + dice.log_between(8 << 10, reserve),
                                      .is_quota = is_quota,
                                      .lasts = until_enlarged}});
    }
  }

  // Any number of nodes get one at about the same time.
  void add_wrong_volumes() {
    Dice counts = experiment_.dice("cluster.empty_starts");
    // They use up the budget, so they are rarer where it allows lost disks.
    const bool is_drawn = counts.below(setting_.may_lose_disks ? 8 : 2) == 0;
    const std::uint64_t all = is_drawn ? counts.between(1, nodes_.size()) : 0;
    const std::uint64_t drawn_old = counts.below(all + 1);
    const std::uint64_t empty =
        experiment_.alias("limit.empty_starts", counts.below(3) == 0 ? all : all - drawn_old);
    const std::uint64_t old = experiment_.alias("limit.old_starts", drawn_old);
    const std::uint64_t spoiled =
        experiment_.alias("limit.spoiled_starts", counts.below(3) == 0 && setting_.may_lose_disks);
    Dice dice = experiment_.dice("accidents.empty_starts");
    const std::uint64_t first_ms = dice.below(15'000);
    std::vector<std::string> unused = nodes_;
    for (std::uint64_t i = 0; i < empty + old + spoiled && !unused.empty(); ++i) {
      const std::string host = unused[dice.below(unused.size())];
      std::erase(unused, host);
      const std::uint64_t start_ms = first_ms + dice.log_between(1, 8000);
      const milliseconds lasts(dice.between(1000, 12'000));
      const milliseconds at(i < empty ? start_ms : dice.below(start_ms));
      const milliseconds age = milliseconds(start_ms) - at;
      faults::Fault fault = faults::SpoiledFile{.host = host, .age = age};
      if (i < empty + old) fault = faults::OldVolume{.host = host, .age = age, .lasts = lasts};
      if (i < empty) fault = faults::EmptyVolume{.host = host, .lasts = lasts};
      experiment_.add_fault({.at = at, .fault = std::move(fault)});
    }
  }

  // The swarm alone seldom wipes a disk.
  void add_lost_disk() {
    Dice dice = experiment_.dice("cluster.loss");
    const milliseconds at(experiment_.alias(
        "limit.lose_disk_at_ms",
        setting_.may_lose_disks && dice.below(3) == 0 ? dice.between(1, 20'000) : 0));
    if (at == Duration()) return;
    experiment_.add_fault({.at = at,
                           .fault = faults::WipeDisk{
                               .host = nodes_[index_that_loses_data(experiment_, nodes_.size())],
                               .restart_after = milliseconds(100)}});
  }

  // It needs the whole budget, so it seldom happens unless it comes first.
  void add_disk_rotation() {
    Dice dice = experiment_.dice("cluster.early_rotation");
    if (dice.below(5) != 0 || !setting_.may_lose_disks) return;
    experiment_.add_fault({.fault = faults::DiskRotation{.host = nodes_[dice.below(nodes_.size())],
                                                         .disks = 2 * setting_.shape.nodes}});
  }

  void add_opt_in_kinds() {
    faults::Swarm swarm{.profile = experiment_.swarm().profile};
    for (const faults::Entry& entry : faults::catalogue()) {
      if (entry.is_opt_in && one_in(opt_in_kind_one_in, "cluster.has_" + std::string(entry.name)))
        swarm.kinds.insert(entry.kind);
    }
    AddressedRandom random(experiment_.universe().seed(), stream_id("cluster.opt_in_kinds"));
    for (faults::Misfortune& each : faults::draw_schedule(
             random, swarm, {.nodes = nodes_, .helpers = {"handlers"}}, setting_.chaos)) {
      // A call that hangs would outlast the end of the faults.
      if (Duration* const lasts = lasting(each.fault))
        *lasts = std::min(*lasts, setting_.chaos - each.at);
      experiment_.add_fault(std::move(each));
    }
  }

  SnapshotTimes draw_snapshot_times() {
    const auto time = [this](std::string_view limit, std::uint64_t drawn_ms) {
      return milliseconds(experiment_.extra(limit, setting_.may_lose_disks ? drawn_ms : 0));
    };
    Dice early = experiment_.dice("cluster.early_snapshot");
    return {.after_first_start = time("limit.early_volume_snapshot_at_ms",
                                      early.below(3) == 0 ? early.log_between(5, 1000) : 0),
            .during_faults = time("limit.volume_snapshot_at_ms",
                                  dice_.below(3) != 0 ? dice_.between(1, 20'000) : 0)};
  }

  SnapshotTimes add_faults_at_rest() {
    const FleetShape& shape = setting_.shape;
    std::vector<faults::Fault> drawn;
    const auto add_by_alias = [&](std::string_view limit, bool is_drawn, faults::Fault fault) {
      if (experiment_.alias(limit, is_drawn) != 0) drawn.push_back(std::move(fault));
    };
    // A schedule has both the fault and the setting that asks for it.
    const auto add_unless_named = [&](faults::Fault fault) {
      const auto is_same = [&fault](const faults::Misfortune& each) {
        return each.on_mark == faults::at_rest && kind_of(each.fault) == kind_of(fault);
      };
      if (std::ranges::none_of(experiment_.named_faults(), is_same))
        drawn.push_back(std::move(fault));
    };
    add_by_alias("limit.full_disk_at_rest", dice_.below(3) == 0, faults::DiskFull());
    // An earlier release may have no bulk jobs.
    const bool can_purge =
        shape.upgraded_in.empty() && setting_.options.segment_bytes <= fillable_segment_bytes_max;
    add_by_alias("limit.full_cluster_at_rest", one_in(3, "cluster.full") && can_purge,
                 faults::FullCluster());
    add_by_alias("limit.quota_at_rest", one_in(3, "cluster.quota_at_rest"),
                 faults::SmallDisk{.is_quota = true});
    const SnapshotTimes times = draw_snapshot_times();
    if (times.after_first_start + times.during_faults > Duration())
      add_unless_named(faults::OldVolume());
    add_by_alias("limit.lose_disk_at_rest", setting_.may_lose_disks,
                 faults::WipeDisk{.restart_after = milliseconds(100)});
    add_by_alias("limit.rotate_disks", one_in(3, "cluster.rotate_disks") && setting_.may_lose_disks,
                 faults::DiskRotation());
    const bool is_scrubbed = setting_.options.scrub_every > Duration() && shape.copies > 1;
    if (experiment_.setting("limit.latent_corruption", is_scrubbed) != 0)
      add_unless_named(faults::LatentCorruption());

    Dice order = experiment_.dice("cluster.order_at_rest");
    for (std::size_t i = 0; i < drawn.size(); ++i) {
      if (experiment_.explores()) std::swap(drawn[i], drawn[order.between(i, drawn.size() - 1)]);
      experiment_.add_fault({.on_mark = std::string(faults::at_rest), .fault = drawn[i]});
    }
    return times;
  }

  Experiment& experiment_;
  const AccidentSetting& setting_;
  const std::vector<std::string> nodes_;
  Dice dice_ = experiment_.dice("cluster.accidents");
};

}  // namespace

SnapshotTimes add_accidents(Experiment& experiment, const AccidentSetting& setting) {
  return AccidentDrawer(experiment, setting).draw();
}

}  // namespace perdure::sim
