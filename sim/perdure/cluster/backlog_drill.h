// Gives one service of a cluster at rest more work than its nodes have memory for. That work must
// be accepted, stay out of memory, spare another service, and drain once its cause has ended.
#pragma once

#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

// True in half of the seeds with a small backlog limit.
bool has_backlog_drill(Experiment& experiment, const node::Budgets& budgets);
// Runs between events. Returns false after a finding.
bool isolates_backlog(Experiment& experiment, const Fleet& fleet);

}  // namespace perdure::sim
