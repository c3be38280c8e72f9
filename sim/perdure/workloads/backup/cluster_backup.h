// The backup of a cluster in the harness (sim/perdure/cluster/harness.h), under any workload. It
// has the checks of bucket_checker.h, and these:
//
//     backup-claim       an archiver lets the log be trimmed only by what the bucket's catalog has
//     backup-verifies    `perdure backup verify` accepts every restore point
//     backup-false-alarm the coordinator finds no damage in an intact bucket
#pragma once

#include <map>
#include <string>

#include "engine/node/options.h"
#include "sim/framework/scenario.h"
#include "sim/perdure/workloads/backup/bucket_checker.h"
#include "sim/perdure/workloads/backup/guarded_bucket.h"

namespace perdure::sim {

backup::Options draw_backup_options(Experiment& experiment);
decltype(backup::Options::open) bucket_opener(const GuardedBucket::OnWrite& on_write);

class ClusterBackup {
 public:
  explicit ClusterBackup(Experiment& experiment);

  // For each start of a node.
  void configure_original(Host& host, node::Options& options);
  void configure_restored(node::Options& options);

  const BucketChecker& bucket() const { return bucket_; }
  // The LSNs of the latest restore point. Empty until a point has a schema.
  std::map<PartitionId, Lsn> latest_cut() const;
  // How far the bucket has a partition of the restored cluster without that cluster's log.
  Lsn kept_for_restored(PartitionId partition) const;
  Lsn newest_of_restored(PartitionId partition) const;  // its own snapshot; 0 if it has none
  // Names a partition that had records at the first call which no restore point has yet.
  std::string unarchived();
  // Starts to verify the backup of the original, which must have stopped writing.
  void start_verifying();
  void damage_bucket(Dice dice);  // one to three objects of the latest point
  // An operator asks that node for a restore point, and the catalog is lost as soon as it is done.
  // Runs between events.
  void lose_catalog_after_point(const std::string& node);

 private:
  void check_claims(Host& host);

  Universe& universe_;
  const backup::Options options_;
  Ledger ledger_;
  BucketChecker bucket_;
  std::map<PartitionId, Lsn> awaited_;
  std::uint64_t running_ = 0;  // the fingerprint of the cluster that was seen last
};

}  // namespace perdure::sim
