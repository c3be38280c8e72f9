// Injects faults one at a time, after the workload has finished. Nothing else can then excuse the
// cluster, so each fault has a check of what the manual promises for it. Each function runs between
// events until the cluster has recovered, and returns false after a finding.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/perdure/check/latent_corruption.h"
#include "sim/perdure/check/true_time.h"
#include "sim/perdure/cluster/checked_cluster.h"
#include "sim/perdure/cluster/disk_accidents.h"

namespace perdure::sim {

// Less than the timeout of one submission.
inline constexpr Duration failover_at_most = std::chrono::seconds(9);

// A leader stays down until others lead, since its return would hide a missing failover.
bool goes_on_without_one(Experiment& experiment, const Fleet& fleet, Duration probe_within);

// Of the node that a fault hits if it loses data and names no host.
std::size_t index_that_loses_data(Experiment& experiment, std::size_t nodes);

class FaultsAtRest {
 public:
  // `snapshot` is null, or an earlier one of that node.
  FaultsAtRest(Experiment& experiment, CheckedCluster& cluster, LatentCorruption& corruption,
               TrueTime& true_time, const VolumeSnapshot* snapshot);

  // A fault that names no host hits one that suits its check. If the cluster does not promise to
  // survive it, it is left out.
  bool survives(const faults::Misfortune& scheduled);
  Host* corrupted() const { return corrupted_; }

 private:
  bool goes_on_beside(const faults::DiskFull& fault);
  bool starts_on(const faults::SmallDisk& fault);
  bool survives_loss(const faults::Fault& fault);
  bool survives_old_files(Host& host, Duration age, bool may_be_whole);
  bool restores_copies(Host& host, Duration restart_after);
  bool rotates_disks(std::size_t first, std::uint32_t disks);
  bool repairs_corruption(Host& host);

  bool serves_through(std::vector<std::string> nodes, std::string_view check);
  Host& victim_of_loss(const std::string& name = "") const;
  void run_for(Duration time);

  Experiment& experiment_;
  Universe& universe_;
  CheckedCluster& cluster_;
  const Fleet& fleet_;
  LatentCorruption& corruption_;
  TrueTime& true_time_;
  const VolumeSnapshot* const snapshot_;
  Host* corrupted_ = nullptr;
};

}  // namespace perdure::sim
