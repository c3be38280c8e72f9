// Faults that the harness injects one at a time, after the workload has finished. Each function
// runs between events until the cluster has recovered, and returns false after a finding.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <string_view>

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/checked_cluster.h"
#include "sim/perdure/cluster/disk_accidents.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

inline constexpr Duration rest_at_most = std::chrono::seconds(60);
// Less than the timeout of one submission.
inline constexpr Duration failover_at_most = std::chrono::seconds(9);

// Runs until `still_wrong` returns an empty text, which is otherwise the finding of `check`.
bool comes_to_be(Experiment& experiment, Duration within, std::string_view check,
                 const std::function<std::string()>& still_wrong);
bool comes_to_rest(Experiment& experiment, const Fleet& fleet);
// Replicas return to a disk that was full one by one, and the cluster is at rest between two moves.
bool stops_moving_replicas(Experiment& experiment, const Fleet& fleet);

// A leader stays down until others lead, since its return would hide a missing failover.
bool goes_on_without_one(Experiment& experiment, const Fleet& fleet, Duration probe_within);

Host& host_that_loses_data(Experiment& experiment, const Fleet& fleet);
// Does not wait. Returns false if the run may not lose another disk.
bool lose_a_disk(Experiment& experiment, const Fleet& fleet);
bool restores_copies(Experiment& experiment, const Fleet& fleet);  // after lose_a_disk()

// Another program takes all the space of one node's disk, and gives it back only after the other
// nodes have taken over.
bool goes_on_beside_full_disk(Experiment& experiment, const Fleet& fleet);

// A quota that the file system does not show leaves a node no byte, and the node must still start.
// The manual promises that once it stores more than a few log files.
bool starts_under_quota(Experiment& experiment, const Fleet& fleet);

// The node refuses the whole snapshot, and still accepts its current volume. It may refuse a single
// file, or do without it.
bool survives_old_files(Experiment& experiment, CheckedCluster& cluster,
                        const VolumeSnapshot& snapshot);

}  // namespace perdure::sim
