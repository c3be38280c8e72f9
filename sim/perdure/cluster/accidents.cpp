#include "sim/perdure/cluster/accidents.h"

#include <algorithm>
#include <chrono>
#include <string_view>

namespace perdure::sim {

Accidents draw_accidents(Experiment& experiment, const FleetShape& shape, const RunTraits& run) {
  const auto flag = [&](std::string_view limit, bool drawn) {
    return experiment.extra(limit, drawn) != 0;
  };
  const auto time = [&](std::string_view limit, std::uint64_t drawn_ms) {
    return std::chrono::milliseconds(experiment.extra(limit, drawn_ms));
  };
  Accidents accidents;
  Dice dice = experiment.dice("cluster.accidents");
  accidents.small_disks = std::min<std::uint64_t>(
      experiment.extra("limit.small_disks", dice.below(4) == 0 && !run.has_lasting_fault
                                                ? dice.between(1, shape.nodes)
                                                : 0),
      shape.nodes);
  // The others must be able to take all replicas, which an operator may have frozen.
  const bool can_move =
      !run.has_operator && shape.nodes > shape.copies + (shape.splits_roles ? 1 : 0);
  accidents.fills_disk_at_rest = flag("limit.full_disk_at_rest", dice.below(3) == 0 && can_move);
  // An earlier release may have no bulk jobs, and large segments make a large reserve to fill.
  const bool can_purge = shape.upgraded_in.empty() && run.has_small_segments;
  accidents.fills_all_disks = flag("limit.full_cluster_at_rest",
                                   experiment.dice("cluster.full").below(3) == 0 && can_purge);
  accidents.snapshot_at =
      time("limit.volume_snapshot_at_ms",
           dice.below(3) != 0 && run.may_lose_disks ? dice.between(1, 20'000) : 0);
  accidents.has_quota_at_rest =
      flag("limit.quota_at_rest", experiment.dice("cluster.quota_at_rest").below(3) == 0);
  const bool can_rotate =
      run.may_lose_disks && !run.has_operator && shape.copies > 1 && shape.voters() >= 3;
  accidents.rotates_disks = flag(
      "limit.rotate_disks", experiment.dice("cluster.rotate_disks").below(3) == 0 && can_rotate);
  Dice early = experiment.dice("cluster.early_snapshot");
  accidents.early_snapshot_at =
      time("limit.early_volume_snapshot_at_ms",
           early.below(3) == 0 && run.may_lose_disks ? early.log_between(5, 1000) : 0);
  Dice end = experiment.dice("cluster.end");
  accidents.drills_recovery = flag("limit.recovery_drill", end.below(3) == 0);
  accidents.exports_live = run.restores && flag("limit.migrate_live", end.below(3) != 0);
  accidents.damages_bucket = run.has_backup && flag("limit.damage_bucket", dice.below(4) != 0);
  return accidents;
}

}  // namespace perdure::sim
