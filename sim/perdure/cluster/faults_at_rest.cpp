#include "sim/perdure/cluster/faults_at_rest.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "engine/wire/features.h"
#include "sim/framework/network/network.h"
#include "sim/perdure/check/at_rest.h"
#include "sim/perdure/check/failover_probe.h"
#include "sim/perdure/cluster/node_guest.h"
#include "sim/perdure/cluster/shard_view.h"

namespace perdure::sim {
namespace {

constexpr Duration connected_at_most = std::chrono::seconds(10);
constexpr Duration unled_at_most = std::chrono::seconds(60);
// One retry. Later, the leader has trimmed what the lost node had, which hides missing copies.
constexpr Duration copied_at_most = std::chrono::seconds(12);
// Until the cluster knows of a node's last writes.
constexpr Duration marked_at_most = std::chrono::seconds(5);
// Until a node has taken back the reserve that it spent under an earlier quota.
constexpr Duration reserved_at_most = std::chrono::seconds(5);
constexpr Duration between_moves_at_most = std::chrono::milliseconds(2500);
constexpr Duration look_again = std::chrono::milliseconds(100);

// What a cut has held back comes when the cut would have ended, and all later frames of that
// connection behind it: so long two nodes that are well may not hear each other.
void connect_anew(Universe& universe, const Fleet& fleet) {
  universe.network().reset_connections_among(fleet.hosts());
  (void)universe.run_until(universe.loop.now() + nanos(connected_at_most), [] { return false; });
}

// In an idle cluster, where no trim hides that the lost records are not copied again.
bool has_all_copies(Experiment& experiment, const Fleet& fleet) {
  return comes_to_rest(experiment, fleet) &&
         comes_to_be(experiment, copied_at_most, "work-remains",
                     [&fleet] { return missing_copies(fleet.hosts()); });
}

bool stores_more_than_a_few_log_files(Host* host) {
  if (!is_serving(*host)) return false;
  std::uint64_t bytes = 0;
  for (const ShardView& shard : shards_on(*host)) {
    for (const auto& [stream, wal] : shard.wals()) bytes += wal->disk_bytes();
    for (const auto& [partition, replica] : shard.replicas()->all()) {
      if (replica->partition() == nullptr || replica->snapshots()->kept().empty()) continue;
      for (const auto& file : replica->snapshots()->kept().back().files) bytes += file.size;
    }
  }
  return bytes > shards_on(*host).front().state()->disk().floor_bytes;
}

}  // namespace

bool comes_to_be(Experiment& experiment, Duration within, std::string_view check,
                 const std::function<std::string()>& still_wrong) {
  Universe& universe = experiment.universe();
  const Nanos latest = universe.loop.now() + nanos(within);
  std::string wrong = still_wrong();
  while (!wrong.empty() && !universe.loop.stopped()) {
    if (universe.loop.now() >= latest) {
      experiment.report({.check = std::string(check), .subject = "cluster", .detail = wrong});
      break;
    }
    (void)universe.run_until(universe.loop.now() + nanos(look_again), [] { return false; });
    wrong = still_wrong();
  }
  return wrong.empty() && !universe.loop.stopped();
}

bool comes_to_rest(Experiment& experiment, const Fleet& fleet) {
  return comes_to_be(experiment, rest_at_most, "liveness.at-rest",
                     [&fleet] { return fleet.unrest(); });
}

bool stops_moving_replicas(Experiment& experiment, const Fleet& fleet) {
  const auto& loop = experiment.universe().loop;
  Nanos rests_since = loop.now();
  return comes_to_be(experiment, rest_at_most, "liveness.at-rest", [&]() -> std::string {
    const std::string unformed = fleet.unformed();
    if (!unformed.empty()) rests_since = loop.now();
    return loop.now() - rests_since >= nanos(between_moves_at_most)
               ? fleet.unrest()
               : "replicas keep moving: " + unformed;
  });
}

bool goes_on_without_one(Experiment& experiment, const Fleet& fleet, Duration probe_within) {
  if (fleet.leaders_to_spare().empty()) return true;
  connect_anew(experiment.universe(), fleet);
  if (!comes_to_rest(experiment, fleet)) return false;
  const std::vector<Host*> spare = fleet.leaders_to_spare();
  if (spare.empty()) return true;
  Dice dice = experiment.dice("cluster.failover");
  Host& away = *spare[dice.below(spare.size())];
  experiment.universe().recorder.count("check.failovers", 1);
  const Death death = dice.below(2) == 0 ? Death::power_loss : Death::process_crash;
  Universe& universe = experiment.universe();
  std::shared_ptr<const std::uint32_t> waiting;
  if (probe_within > Duration()) {
    std::vector<std::string> others = fleet.names();
    std::erase(others, away.name());
    waiting = start_failover_probe(universe, std::move(others), probe_within);
    (void)universe.run_until(universe.loop.now() + dice.below(5 * millisecond),
                             [] { return false; });
  }
  away.crash(death);
  const Nanos crashed_at = universe.loop.now();
  const bool led = comes_to_be(experiment, unled_at_most, "liveness.failover", [&] {
    return waiting && *waiting > 0 ? "requests are still waiting" : fleet.unled();
  });
  universe.recorder.count("check.failover_ms", (universe.loop.now() - crashed_at) / millisecond);
  away.restart_after(0);
  return led && comes_to_rest(experiment, fleet);
}

Host& host_that_loses_data(Experiment& experiment, const Fleet& fleet) {
  return *fleet.hosts()[experiment.dice("cluster.lost_disk").below(fleet.hosts().size())];
}

bool lose_a_disk(Experiment& experiment, const Fleet& fleet) {
  Host& host = host_that_loses_data(experiment, fleet);
  if (!experiment.budget().spend(faults::WipeDisk{.host = host.name()})) return false;
  experiment.universe().recorder.count("check.disks_lost", 1);
  if (host.up()) host.crash(Death::power_loss);
  host.wipe();
  host.restart_after(nanos(look_again));
  return true;
}

bool restores_copies(Experiment& experiment, const Fleet& fleet) {
  return !lose_a_disk(experiment, fleet) || has_all_copies(experiment, fleet);
}

bool goes_on_beside_full_disk(Experiment& experiment, const Fleet& fleet) {
  const std::vector<Host*> spare = fleet.leaders_to_spare();
  if (spare.empty()) return true;
  Host& full = *spare[experiment.dice("cluster.full_disk").below(spare.size())];
  experiment.universe().recorder.count("check.full_disks", 1);
  full.disk().leave_free(0);
  if (!comes_to_be(experiment, rest_at_most, "liveness.full-disk", [&] {
        // The node may free space by deleting replicas that moved earlier.
        if (!counts_disk_as_full(full)) full.disk().leave_free(0);
        return replicated_on(full).empty() ? fleet.unled() : full.name() + " keeps its partitions";
      }))
    return false;
  std::vector<std::string> others = fleet.names();
  std::erase(others, full.name());
  const auto waiting = start_failover_probe(experiment.universe(), std::move(others),
                                            failover_at_most, "full_disk_probe");
  if (!comes_to_be(experiment, rest_at_most, "liveness.full-disk",
                   [&] { return *waiting > 0 ? "requests are still waiting" : ""; }))
    return false;
  enlarge_disk(experiment, full);
  return stops_moving_replicas(experiment, fleet);
}

bool starts_under_quota(Experiment& experiment, const Fleet& fleet) {
  const auto found = std::ranges::find_if(fleet.hosts(), stores_more_than_a_few_log_files);
  if (found == fleet.hosts().end()) return true;
  Host& host = **found;
  Universe& universe = experiment.universe();
  (void)universe.run_until(universe.loop.now() + nanos(reserved_at_most), [] { return false; });
  universe.recorder.count("check.starts_under_quota", 1);
  host.crash(Death::process_crash);
  host.disk().leave_free(0);
  host.disk().overstate_free(universe.weather.disk_bytes);
  host.restart_after(0);
  if (!comes_to_be(experiment, rest_at_most, "liveness.quota", [&host] {
        return is_serving(host) ? "" : host.name() + " does not start under its quota";
      }))
    return false;
  enlarge_disk(experiment, host);
  return stops_moving_replicas(experiment, fleet);
}

bool survives_old_files(Experiment& experiment, CheckedCluster& cluster,
                        const VolumeSnapshot& snapshot) {
  const Fleet& fleet = cluster.fleet();
  Host& host = host_that_loses_data(experiment, fleet);
  const bool is_outdated = snapshot.is_outdated_on(host) &&
                           shards_on(host).front().state()->nodes().features >= wire::release_7;
  if (!experiment.budget().spend(faults::WipeDisk{.host = host.name()})) return true;
  Universe& universe = experiment.universe();
  (void)universe.run_until(universe.loop.now() + nanos(marked_at_most), [] { return false; });
  Dice dice = experiment.dice("cluster.old_files");
  if (is_outdated && dice.below(2) == 0) {
    const std::optional<std::uint32_t> stream = snapshot.last_log_if_outdated(host);
    const VolumeSnapshot current = VolumeSnapshot::take_out(host);
    if (stream && !snapshot.is_own_cluster() && dice.below(4) != 0) {
      universe.recorder.count("check.old_logs", 1);
      snapshot.put_back_log(host, *stream);
    } else {
      snapshot.put_back(host);
    }
    if (snapshot.is_own_cluster()) cluster.ignore_raft_member_on(host);
    if (!(snapshot.is_own_cluster() ? is_refused_soon : stays_refused)(experiment, host))
      return false;
    if (dice.below(2) == 0) return restores_copies(experiment, fleet);
    universe.recorder.count("check.volumes_returned", 1);
    current.put_back(host);
    host.restart_after(0);
    return comes_to_rest(experiment, fleet);
  }
  universe.recorder.count("check.spoiled_files", 1);
  snapshot.spoil_one_file(host, fleet.hosts(), dice);
  host.restart_after(0);
  return has_all_copies(experiment, fleet);
}

}  // namespace perdure::sim
