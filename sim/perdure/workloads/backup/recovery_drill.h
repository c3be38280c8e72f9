// Runs `perdure cluster recover` on copies of some nodes' disks, as a power cut would leave them.
// The cluster goes on meanwhile, so the command's report can be compared with what was committed.
//
//     recover-report   A partition that it calls complete has every record that had been applied,
//                      and the rows that follow from them.
//     recover-works    With the intact disks of all nodes, it succeeds and loses no such record.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "net/tools/recover.h"
#include "sim/perdure/cluster/checked_cluster.h"

namespace perdure::sim {

// It must outlive the experiment's fibers.
class RecoveryDrill {
 public:
  // Copies the disks now, and starts the command. It has no faults of its own, so those of the run
  // must end before the next event.
  RecoveryDrill(Experiment& experiment, CheckedCluster& cluster);

  bool is_finished() const { return is_finished_; }

 private:
  Result<tools::Recovered> recover(io::World& world) const;
  void check(io::World& world, const Result<tools::Recovered>& recovered);
  std::string wrong_rows(io::World& world, PartitionId partition, Lsn applied);
  void report(std::string check, std::string detail);

  Experiment& experiment_;
  const Replicas& replicas_;
  const std::map<PartitionId, Lsn> applied_;  // when the disks were copied
  Host& host_;
  std::vector<std::string> survivors_;
  bool has_all_data_ = true, is_finished_ = false;
};

}  // namespace perdure::sim
