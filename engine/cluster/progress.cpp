#include "engine/cluster/progress.h"

namespace perdure::cluster {

Result<ReplicaProgress> ask_progress(rpc::Rpc& rpc, io::ShardAddress to, PartitionId partition,
                                     Instant deadline) {
  TRY(bytes, rpc.ask(to, rpc::Verb::progress, wire::encode(ProgressRequest{.partition = partition}),
                     deadline));
  return wire::decode<ReplicaProgress>(bytes);
}

}  // namespace perdure::cluster
