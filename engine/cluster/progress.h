// engine/cluster/progress.h
//
// The request for a replica's progress.  The controller and partition leaders send it; the
// replica's shard answers (replica/snapshot_fetch.h).
#pragma once

#include "engine/base/ids.h"
#include "engine/rpc/rpc.h"
#include "engine/wire/codec.h"

namespace perdure::cluster {

struct ProgressRequest {
  PartitionId partition;
  static constexpr auto fields =
      wire::list(wire::field(1, "partition", &ProgressRequest::partition));
};

// How far a replica is.
struct ReplicaProgress {
  Lsn applied;
  Lsn laid_down;  // durably, in its tables
  bool leads = false;
  Lsn trimmed;  // of its log, when it leads
  static constexpr auto fields =
      wire::list(wire::field(1, "applied", &ReplicaProgress::applied),
                 wire::field(2, "laid_down", &ReplicaProgress::laid_down),
                 wire::field(3, "leads", &ReplicaProgress::leads),
                 wire::field(4, "trimmed", &ReplicaProgress::trimmed));
};
// Parks.  Errors: not_found (there is none), those of Rpc::ask.
Result<ReplicaProgress> ask_progress(rpc::Rpc&, io::ShardAddress, PartitionId, Instant deadline);

}  // namespace perdure::cluster
