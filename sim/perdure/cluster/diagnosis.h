// Describes a cluster at the time of a finding: what is stuck and what it waits for, and each
// node's view of the metadata and of the partitions concerned.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "sim/framework/world/universe.h"
#include "sim/perdure/model/timeline.h"

namespace perdure::sim {

// The latest log events that each host has recorded about each partition or its log.
class PartitionEvents {
 public:
  explicit PartitionEvents(Recorder& recorder);  // It must outlive the run.
  std::string lines(const std::string& host, PartitionId partition) const;

 private:
  void keep(const TraceEvent& event);

  std::map<std::pair<std::string, PartitionId>, std::vector<std::string>> lines_;
};

// Adds to Finding::context and Finding::stuck. `timeline` may be null.
void diagnose_cluster(Finding& finding, const std::vector<Host*>& hosts, Timeline* timeline,
                      const PartitionEvents& events);

}  // namespace perdure::sim
