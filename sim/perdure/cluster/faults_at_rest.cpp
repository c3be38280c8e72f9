#include "sim/perdure/cluster/faults_at_rest.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "engine/base/match.h"
#include "engine/wire/features.h"
#include "faults/catalogue.h"
#include "sim/framework/network/network.h"
#include "sim/perdure/check/at_rest.h"
#include "sim/perdure/check/failover_probe.h"
#include "sim/perdure/check/idle_cluster.h"
#include "sim/perdure/cluster/disk_rotation.h"
#include "sim/perdure/cluster/drill.h"
#include "sim/perdure/cluster/full_cluster.h"
#include "sim/perdure/cluster/node_guest.h"
#include "sim/perdure/cluster/settling.h"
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

bool may_hit(const faults::Fault& fault, const Host& host) {
  return host_of(fault).empty() || host_of(fault) == host.name();
}

}  // namespace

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

std::size_t index_that_loses_data(Experiment& experiment, std::size_t nodes) {
  return experiment.dice("cluster.lost_disk").below(nodes);
}

FaultsAtRest::FaultsAtRest(Experiment& experiment, CheckedCluster& cluster,
                           LatentCorruption& corruption, TrueTime& true_time,
                           const VolumeSnapshot* snapshot)
    : experiment_(experiment),
      universe_(experiment.universe()),
      cluster_(cluster),
      fleet_(cluster.fleet()),
      corruption_(corruption),
      true_time_(true_time),
      snapshot_(snapshot) {}

void FaultsAtRest::run_for(Duration time) {
  if (time > Duration())
    (void)universe_.run_until(universe_.loop.now() + nanos(time), [] { return false; });
}

bool FaultsAtRest::serves_through(std::vector<std::string> nodes, std::string_view check) {
  const auto waiting = start_failover_probe(universe_, std::move(nodes), failover_at_most,
                                            "probe" + std::to_string(universe_.hosts().size()));
  return comes_to_be(experiment_, rest_at_most, check,
                     [&] { return *waiting > 0 ? "requests are still waiting" : ""; });
}

Host& FaultsAtRest::victim_of_loss(const std::string& name) const {
  const std::size_t named = cluster_.shape().index_of(name), nodes = fleet_.hosts().size();
  return *fleet_.hosts()[named < nodes ? named : index_that_loses_data(experiment_, nodes)];
}

bool FaultsAtRest::survives(const faults::Misfortune& scheduled) {
  run_for(scheduled.at);
  const faults::Fault& fault = scheduled.fault;
  const faults::Entry& entry = faults::entry(kind_of(fault));
  if (universe_.recorder.telling())
    universe_.recorder.tell_fault(Life(), entry.name, show(scheduled), 0);
  if (entry.loses_data || entry.risks_data) return survives_loss(fault);
  return match(
      fault, [this](const faults::DiskFull& full) { return goes_on_beside(full); },
      [this](const faults::SmallDisk& small) { return starts_on(small); },
      [this](const faults::FullCluster&) { return recovers_by_purge(experiment_, fleet_); },
      [&](const auto&) {
        return passes_drill(experiment_, fleet_, cluster_.shape(), true_time_, {.faults = {fault}});
      });
}

// Another program takes all the space of one node's disk, and gives it back only after the other
// nodes have taken over.
bool FaultsAtRest::goes_on_beside(const faults::DiskFull& fault) {
  const FleetShape& shape = cluster_.shape();
  std::vector<Host*> spare = fleet_.leaders_to_spare();
  std::erase_if(spare, [&](const Host* host) {
    return !may_hit(fault, *host) ||
           !shape.can_hold_copies(membership::NodeRole::worker, {shape.index_of(host->name())});
  });
  if (spare.empty()) return true;
  Host& full = *spare[experiment_.dice("cluster.full_disk").below(spare.size())];
  universe_.recorder.count("check.full_disks", 1);
  full.disk().leave_free(0);
  if (!comes_to_be(experiment_, rest_at_most, "liveness.full-disk", [&] {
        // The node may free space by deleting replicas that moved earlier.
        if (!counts_disk_as_full(full)) full.disk().leave_free(0);
        return replicated_on(full).empty() ? fleet_.unled() : full.name() + " keeps its partitions";
      }))
    return false;
  std::vector<std::string> others = fleet_.names();
  std::erase(others, full.name());
  if (!serves_through(std::move(others), "liveness.full-disk")) return false;
  run_for(fault.lasts);
  enlarge_disk(experiment_, full);
  return stops_moving_replicas(experiment_, fleet_);
}

// A node must start even with no byte left. The manual promises that once it stores more than a few
// log files.
bool FaultsAtRest::starts_on(const faults::SmallDisk& fault) {
  const auto found = std::ranges::find_if(fleet_.hosts(), [&fault](Host* host) {
    return may_hit(fault, *host) && stores_more_than_a_few_log_files(host);
  });
  if (found == fleet_.hosts().end()) return true;
  Host& host = **found;
  run_for(reserved_at_most);
  universe_.recorder.count("check.starts_under_quota", 1);
  host.crash(Death::process_crash);
  host.disk().leave_free(fault.free_bytes);
  if (fault.is_quota) host.disk().overstate_free(universe_.weather.disk_bytes);
  host.restart_after(0);
  if (!comes_to_be(experiment_, rest_at_most, "liveness.quota", [&host] {
        return is_serving(host) ? "" : host.name() + " does not start under its quota";
      }))
    return false;
  run_for(fault.lasts);
  enlarge_disk(experiment_, host);
  return stops_moving_replicas(experiment_, fleet_);
}

// Once the cluster calls itself safe, it may lose a disk again. It cannot know of damage that no
// node has read yet.
bool FaultsAtRest::survives_loss(const faults::Fault& fault) {
  const FleetShape& shape = cluster_.shape();
  const bool can_be_safe = shape.copies > 1 && shape.voters() >= 3;
  const bool is_intact =
      std::ranges::none_of(fleet_.hosts(), [](Host* host) { return host->disk().damaged(); });
  if (can_be_safe && is_intact) {
    if (!rotates_disks(0, 0)) return false;
    experiment_.budget().refund_disks();
  }
  // A wipe spares the volume that has a snapshot, if the budget allows another.
  const bool takes_next = can_be_safe && is_intact && kind_of(fault) == faults::Kind::wipe_disk &&
                          host_of(fault).empty();
  Host& host =
      takes_next
          ? *fleet_.hosts()[(index_that_loses_data(experiment_, shape.nodes) + 1) % shape.nodes]
          : victim_of_loss(host_of(fault));
  const auto may_lose = [&] {
    return experiment_.budget().spend(faults::WipeDisk{.host = host.name()}).has_value();
  };
  return match(
      fault,
      [&](const faults::WipeDisk& wipe) {
        return !may_lose() || restores_copies(host, wipe.restart_after);
      },
      [&](const faults::EmptyVolume&) { return !may_lose() || restores_copies(host, {}); },
      [&](const faults::OldVolume& old) {
        return !may_lose() || survives_old_files(host, old.age, true);
      },
      [&](const faults::SpoiledFile& file) {
        return !may_lose() || survives_old_files(host, file.age, false);
      },
      [&](const faults::DiskRotation& rotation) {
        return !can_be_safe || (rotates_disks(shape.index_of(host.name()), rotation.disks) &&
                                comes_to_rest(experiment_, fleet_));
      },
      [&](const faults::LatentCorruption&) { return !is_intact || repairs_corruption(host); },
      [&](const auto&) {
        experiment_.inject(fault);  // The final restart reads what it has damaged.
        return true;
      });
}

bool FaultsAtRest::rotates_disks(std::size_t first, std::uint32_t disks) {
  const auto progress = start_disk_rotation(experiment_, fleet_, first, disks);
  for (std::uint32_t turn = 0; turn <= disks; ++turn) {
    // After a gap in the archive, a trim waits for the upload that is running and for the next.
    const Duration uploads(2 * longest_snapshot_upload(fleet_.hosts()));
    if (!comes_to_be(experiment_, rest_at_most + uploads, "liveness.disk-rotation",
                     [&] { return progress->replaced > turn ? "" : progress->obstacle; }))
      return false;
  }
  return true;
}

bool FaultsAtRest::restores_copies(Host& host, Duration restart_after) {
  universe_.recorder.count("check.disks_lost", 1);
  if (host.up()) host.crash(Death::power_loss);
  host.wipe();
  host.restart_after(nanos(restart_after));
  run_for(restart_after);
  return has_all_copies(experiment_, fleet_);
}

// The node refuses a whole snapshot, and still accepts its current volume. It may refuse a single
// file, or do without it.
bool FaultsAtRest::survives_old_files(Host& host, Duration age, bool may_be_whole) {
  const bool has_earlier = snapshot_ != nullptr && &host == &victim_of_loss();
  const VolumeSnapshot snapshot = has_earlier ? *snapshot_ : VolumeSnapshot(host);
  if (!has_earlier && !serves_through(fleet_.names(), "liveness.served")) return false;
  run_for(age);
  const bool is_outdated = is_serving(host) && snapshot.is_outdated_on(host) &&
                           shards_on(host).front().state()->nodes().features >= wire::release_7;
  run_for(marked_at_most);
  Dice dice = experiment_.dice("cluster.old_files");
  if (!may_be_whole || !is_outdated || dice.below(2) != 0) {
    universe_.recorder.count("check.spoiled_files", 1);
    snapshot.spoil_one_file(host, fleet_.hosts(), dice);
    host.restart_after(0);
    return has_all_copies(experiment_, fleet_);
  }
  const std::optional<std::uint32_t> stream = snapshot.last_log_if_outdated(host);
  const VolumeSnapshot current = VolumeSnapshot::take_out(host);
  if (stream && !snapshot.is_own_cluster() && dice.below(4) != 0) {
    universe_.recorder.count("check.old_logs", 1);
    snapshot.put_back_log(host, *stream);
  } else {
    snapshot.put_back(host);
    enlarge_disk(experiment_, host);
  }
  if (snapshot.is_own_cluster()) cluster_.ignore_raft_member_on(host);
  if (!(snapshot.is_own_cluster() ? is_refused_soon : stays_refused)(experiment_, host))
    return false;
  if (dice.below(2) == 0) return restores_copies(host, {});
  universe_.recorder.count("check.volumes_returned", 1);
  current.put_back(host);
  host.restart_after(0);
  return comes_to_rest(experiment_, fleet_);
}

// Half of the time the node restarts first, so that it has no log records in memory.
bool FaultsAtRest::repairs_corruption(Host& host) {
  corrupted_ = &host;
  if (experiment_.dice("cluster.latent_corruption").below(2) == 0) {
    host.crash(Death::process_crash);
    host.restart_after(0);
    if (!comes_to_rest(experiment_, fleet_)) return false;
  }
  // The scrubber leaves the files of a replica alone once that has moved.
  if (!stops_moving_replicas(experiment_, fleet_)) return false;
  cluster_.replicas().set_corrupted(&host);
  const bool is_repaired =
      corruption_.is_repaired(host, fleet_.hosts()) && comes_to_rest(experiment_, fleet_);
  cluster_.replicas().set_corrupted(nullptr);
  return is_repaired;
}

}  // namespace perdure::sim
