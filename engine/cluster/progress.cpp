#include "engine/cluster/progress.h"

namespace perdure::cluster {
namespace {

constexpr std::string_view steps_are_running = "running";

}  // namespace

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

bool ask_to_hand_over(rpc::Rpc& rpc, io::ShardAddress to, PartitionId partition, Instant deadline) {
  const std::string request = wire::encode(ProgressRequest{.partition = partition});
  return rpc.ask(to, rpc::Verb::handover, request, deadline).value_or("") != steps_are_running;
}

void serve_handovers(rpc::Rpc& rpc, std::function<bool(PartitionId)> prepare) {
  rpc.serve(rpc::Verb::handover,
            [prepare = std::move(prepare)](std::string_view bytes) -> Result<std::string> {
              TRY(request, wire::decode<ProgressRequest>(bytes));
              return std::string(prepare(request.partition) ? "" : steps_are_running);
            });
}

}  // namespace perdure::cluster
