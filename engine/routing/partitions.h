// engine/routing/partitions.h
//
// Where a request finds its partition: here, or on the shard that has it.  The ingress,
// the admin API and the outboxes of other partitions all come through here, and cannot
// tell which it was.
//
//     key ─► partition ─► who leads it, by the plan ─┬─ this shard:  processor::Partition
//                                                    └─ another, of this node or of
//                                                       another one:  Rpc, and the same there
//
// The plan may be old, and who is asked may not lead yet, or any more: then the answer is
// retry_later or retry_elsewhere.  Nothing is retried here: who asks knows whether asking
// twice is harmless.  A leader that falls silent breaks no connection for seconds: who has asked it
// waits only a moment longer once the plan names another, and then has timed_out.
#pragma once

#include <map>
#include <memory>

#include "engine/admin/admin.h"
#include "engine/cluster/cluster_state.h"
#include "engine/ingress/ingress.h"
#include "engine/io/peers.h"
#include "engine/processor/partition.h"
#include "engine/routing/read_check.h"
#include "engine/routing/shard_load.h"
#include "engine/rpc/rpc.h"

namespace perdure::routing {

class Partitions final : public ingress::Partitions,
                         public admin::Partitions,
                         public processor::Outbound {
 public:
  Partitions(io::World&, rpc::Rpc&);

  // Before the first question: how many partitions there are, and who leads which.
  void begin(std::uint64_t partitions, const cluster::ClusterState& state);
  void follow_plan();  // the plan may have changed
  void add(std::shared_ptr<processor::Partition> here);
  // Whoever is inside of it stays there until he has his answer, and it lives as long.
  void remove(PartitionId here) { here_.erase(here); }
  void clear() { here_.clear(); }  // none is here any more: all are asked to try again
  void serve();                    // answers other shards
  // A leader on this shard refuses a new invocation with ingress::overloaded() if this is true.
  using IsOverloaded = std::function<bool(bool is_send)>;
  void refuse_when(IsOverloaded is_overloaded);
  // The same, but the decision may depend on the record, and gives the error.
  using Admit = std::function<Result<void>(const wire::Record&, bool is_send)>;
  void admit_by(Admit admit) { admit_ = std::move(admit); }

  // Held for as long as it is used: it may be taken away while its user parks.
  std::shared_ptr<processor::Partition> find(PartitionId);
  std::shared_ptr<processor::Partition> find_for(const wire::InvocationId&);
  PartitionId partition_of(std::uint64_t partition_key) const;

  // --- ingress ---
  Result<ingress::Admitted> submit(const ingress::Submission&, Instant deadline) override;
  Result<ingress::Answer> await(const wire::InvocationId&, Instant deadline) override;
  Result<ingress::Answer> output(const wire::InvocationId&, Instant deadline) override;
  ingress::Distance distance(std::uint64_t partition_key) const override;
  bool are_others_as_busy() const override;
  Result<ingress::Stage> stage(const wire::InvocationId&, Instant deadline) override;
  Result<std::string> service_of(const wire::InvocationId& id, Instant deadline) override;
  // --- admin ---
  Result<admin::Look> look(const wire::InvocationId&, Instant deadline) override;
  Result<admin::Past> past(const wire::InvocationId&, std::uint64_t from,
                           Instant deadline) override;
  Result<admin::Submitted> submit(std::uint64_t partition_key, std::string_view record,
                                  Instant deadline) override;
  // --- other partitions' outboxes ---
  Result<void> deliver(PartitionId to, const std::string& record) override;

 private:
  Result<std::shared_ptr<processor::Partition>> here(PartitionId);
  Result<io::ShardAddress> leader_of(PartitionId) const;
  bool is_self(io::ShardAddress shard) const { return shard == world_.peers.self(); }
  Result<std::string> ask(io::ShardAddress, PartitionId, rpc::Verb, const std::string& question,
                          Instant deadline);
  template <class T, class Request, class ReadHere>
  Result<T> route(rpc::Verb, const Request&, Instant deadline, ReadHere read_here);
  // `asker`: when it is for another shard.
  Result<ingress::Admitted> submit_here(PartitionId, const ingress::Submission&, Instant deadline,
                                        const rpc::Asker* asker = nullptr);
  Result<ingress::Answer> await_here(const wire::InvocationId&, Instant deadline);
  Result<ingress::Answer> output_here(const wire::InvocationId&, Instant deadline);
  // Calls `look`, with a leadership check where read_check.h asks for one.
  template <class Look>
  auto confirmed(Read, processor::Partition& leader, Instant deadline, Look look)
      -> decltype(look());
  Result<admin::Look> look_here(const wire::InvocationId&);
  Result<admin::Past> past_here(const wire::InvocationId&, Instant deadline, bool is_for_retry);
  std::chrono::milliseconds within(Instant deadline) const;
  Result<bool> is_fresh(const processor::InvocationStatus&, const ingress::Submission&,
                        bool duplicate);

  io::World& world_;
  rpc::Rpc& rpc_;
  ShardLoad load_;
  std::uint64_t partitions_ = 1;
  const cluster::ClusterState* state_ = nullptr;
  std::uint64_t plan_seen_ = 0;  // version
  std::map<PartitionId, std::shared_ptr<processor::Partition>> here_;
  Admit admit_;
};

}  // namespace perdure::routing
