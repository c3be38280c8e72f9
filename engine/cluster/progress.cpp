#include "engine/cluster/progress.h"

namespace perdure::cluster {

Result<ReplicaProgress> ask_progress(rpc::Rpc& rpc, io::ShardAddress to, PartitionId partition,
                                     Instant deadline, Lsn checkpoint_wanted) {
  return ask_progress(
      rpc, to, ProgressRequest{.partition = partition, .checkpoint_wanted = checkpoint_wanted},
      deadline);
}

Result<ReplicaProgress> ask_progress(rpc::Rpc& rpc, io::ShardAddress to,
                                     const ProgressRequest& request, Instant deadline) {
  TRY(bytes, rpc.ask(to, rpc::Verb::progress, wire::encode(request), deadline));
  return wire::decode<ReplicaProgress>(bytes);
}

}  // namespace perdure::cluster
