// engine/cluster/progress.h
//
// The request for a replica's progress.  The controller and partition leaders send it; the
// replica's shard answers (replica/snapshot_fetch.h).
#pragma once

#include <functional>
#include <optional>

#include "engine/base/ids.h"
#include "engine/rpc/rpc.h"
#include "engine/wire/codec.h"

namespace perdure::cluster {

struct ProgressRequest {
  PartitionId partition;
  Lsn checkpoint_wanted;     // A replica that has applied this LSN soon checkpoints it.
  bool wants_trim = false;   // A leader soon trims the records that are on leaving nodes.
  Lsn fallback_wanted = {};  // A replica that has applied this LSN soon has two snapshots with it.
  static constexpr auto fields =
      wire::list(wire::field(1, "partition", &ProgressRequest::partition),
                 wire::field(2, "checkpoint_wanted", &ProgressRequest::checkpoint_wanted),
                 wire::field(3, "wants_trim", &ProgressRequest::wants_trim),
                 wire::field(4, "fallback_wanted", &ProgressRequest::fallback_wanted));
};

// How far a replica is.
struct ReplicaProgress {
  Lsn applied;
  Lsn laid_down;  // durably, in its tables
  bool leads = false;
  Lsn trimmed;    // of its log, when it leads
  Lsn inherited;  // when it leads: the last LSN that earlier leaders wrote
  // The LSN of the older of its two snapshots, or 0. Absent before release 0.3.0.
  std::optional<Lsn> fallback = {};
  static constexpr auto fields =
      wire::list(wire::field(1, "applied", &ReplicaProgress::applied),
                 wire::field(2, "laid_down", &ReplicaProgress::laid_down),
                 wire::field(3, "leads", &ReplicaProgress::leads),
                 wire::field(4, "trimmed", &ReplicaProgress::trimmed),
                 wire::field(5, "inherited", &ReplicaProgress::inherited),
                 wire::field(6, "fallback", &ReplicaProgress::fallback));
};
// Parks.  Errors: not_found (there is none), those of Rpc::ask.
Result<ReplicaProgress> ask_progress(rpc::Rpc&, io::ShardAddress, PartitionId, Instant deadline,
                                     Lsn checkpoint_wanted = {});
Result<ReplicaProgress> ask_progress(rpc::Rpc&, io::ShardAddress, const ProgressRequest&,
                                     Instant deadline);

// Asks a leader to let its running steps finish, and returns whether they have. A leader that does
// not respond, such as one of a release before 0.3.0, is not waited for. Parks.
bool ask_to_hand_over(rpc::Rpc&, io::ShardAddress, PartitionId, Instant deadline);
void serve_handovers(rpc::Rpc&, std::function<bool(PartitionId)> prepare);

}  // namespace perdure::cluster
