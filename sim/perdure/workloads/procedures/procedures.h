// The procedures that guard data, each as a scenario for `perdure-sim sweep`.
#pragma once

#include "sim/framework/scenario.h"

namespace perdure::sim {

// On whole nodes.
enum class ClusterProcedure {
  takeover,
  handover,
  move_replica,
  remove_node,
  replace_node,
  replace_disk,
  trim,
  restore_point,
  cold_start,
};
Verdict run_procedure(const Config& config, ClusterProcedure procedure);

// On the log alone, and on the metadata group alone.
enum class LogProcedure { seal, relocation, renewal, repair, wal_rollover };
Verdict run_procedure(const Config& config, LogProcedure procedure);
enum class RaftProcedure { election, compaction, snapshot, membership };
Verdict run_procedure(const Config& config, RaftProcedure procedure);

template <auto procedure>
Verdict procedure_scenario(const Config& config) {
  return run_procedure(config, procedure);
}

// Random faults and operator commands on a small cluster, without the checks at rest.
Verdict placement(const Config& config);

}  // namespace perdure::sim
