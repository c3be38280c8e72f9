// Runs a cluster, between events, until something holds. Each returns false after a finding.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <string_view>

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

inline constexpr Duration rest_at_most = std::chrono::seconds(60);

// Runs until `still_wrong` returns an empty text, which is otherwise the finding of `check`.
bool comes_to_be(Experiment& experiment, Duration within, std::string_view check,
                 const std::function<std::string()>& still_wrong);
bool comes_to_rest(Experiment& experiment, const Fleet& fleet);
// Replicas return to a disk that was full one by one, and the cluster is at rest between two moves.
bool stops_moving_replicas(Experiment& experiment, const Fleet& fleet);

}  // namespace perdure::sim
