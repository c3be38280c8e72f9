// The check `resources-remain`: once all work has ended, the nodes together hold no more of any
// type in their ledgers (sim/framework/world/ledger.h) than they do when idle.
//
// The idle level is taken before the work. Some levels depend on where the replicas are, so an
// excess is a finding only if new processes with the same data and placement do not have it either.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/framework/world/ledger.h"
#include "sim/perdure/cluster/fleet.h"

namespace perdure::sim {

class Resources {
 public:
  // Runs the formed cluster for a moment, and takes its idle levels.
  Resources(Experiment& experiment, const Fleet& fleet);

  // Runs until each type has been back at its idle level. Returns false after a finding.
  bool return_to_idle();

 private:
  void raise_idle_levels();  // to what the nodes hold now
  std::string excess_in(const ResourceLedger& held) const;
  ResourceLedger sample() const;
  void run_for(Nanos span);

  Experiment& experiment_;
  const Fleet& fleet_;
  const std::vector<std::uint32_t> shards_;  // of each node
  ResourceLedger idle_;
};

// Names the files that an idle node has no use for. Empty: there is none.
std::string surplus_files(Host& node);

}  // namespace perdure::sim
