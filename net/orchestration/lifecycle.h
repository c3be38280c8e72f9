// What the settings of settings.h make the process do before it starts and after it stops.
#pragma once

#include <functional>
#include <string>

#include "engine/base/result.h"
#include "net/options.h"

namespace perdure::net {

// If this node could create a cluster, adds all pods of its StatefulSet to the join list: the set
// may have grown since the list was written. A node with data does not need the API server to
// start. Errors: those of read_stateful_set() and with_all_pods().
Result<void> complete_join_list(Settings& settings);

// Whether a node that was told to stop leaves the cluster. On an error the caller must assume a
// restart, which is always safe. Blocks. Errors: those of read_stateful_set().
Result<bool> stops_for_good(const Settings& settings);

// An update of a StatefulSet stops a pod even while another one is down. This blocks while
// `is_any_node_down` and the set still wants its pods, for at most the leave timeout.
void wait_for_other_pods(const Settings& settings, const std::function<bool()>& is_any_node_down);

// Renames the directory to DIR.removed in one step, after it has deleted an earlier one. The
// cluster must have removed the node, and the server must have stopped. Error: failed.
Result<void> set_aside_data_directory(const std::string& data_dir);

}  // namespace perdure::net
