// Turns the restore of a simulated cluster into a move to another number of partitions: with
// `--repartition`, or through an export that a separate host writes, of the backup or of the
// running cluster.
//
//     import-matches-model   the new rows are those of the reference model at the restore point
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "engine/node/options.h"
#include "engine/tables/all_rows.h"
#include "sim/framework/scenario.h"
#include "sim/perdure/cluster/fleet.h"
#include "sim/perdure/workloads/backup/bucket_checker.h"

namespace perdure::sim {

class Migration {
 public:
  Migration(Experiment& experiment, const BucketChecker& bucket);

  bool is_enabled() const { return is_enabled_; }
  bool uses_export() const { return is_enabled_ && uses_export_; }
  bool keeps_backups() const { return !uses_export(); }

  // Pauses the running cluster, and runs until its export is written, which then replaces that of
  // the backup. The faults and the workload must have ended. Returns false after a finding.
  bool export_live(Experiment& experiment, const Fleet& fleet, Replicas& replicas);
  void configure_original(node::Options& options) const { options.start_paused = is_paused_; }

  // Call it when the restore begins. `restored` then follows the new partitions.
  void start(const Replicas& original, Replicas& restored, const backup::Options& restore);
  void configure(node::Options& options) const;  // of a node that would restore

  // Valid once the new cluster runs, and cut() already after export_live().
  const std::map<PartitionId, Lsn>& cut() const { return cut_; }
  Lsn first_lsn() const { return first_lsn_; }

 private:
  void observe(const TraceEvent& event);
  std::uint64_t old_partitions() const;
  Result<void> export_cluster(io::World& world, const std::string& node, const Replicas& replicas);

  Universe& universe_;
  const BucketChecker& bucket_;
  bool is_enabled_ = false, uses_export_ = false, has_started_ = false;
  bool is_live_ = false, is_paused_ = false;
  std::uint64_t partitions_ = 0, point_ = 0, changes_ = 0;
  WallTime exported_at_;
  std::string not_exported_ = "the export has not begun";
  std::map<PartitionId, Lsn> cut_;
  Lsn first_lsn_;
  std::vector<tables::AllRows> imported_;
};

}  // namespace perdure::sim
