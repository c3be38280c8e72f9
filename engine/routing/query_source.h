// engine/routing/query_source.h
//
// What SQL reads, wherever it is: a partition's rows and attempts are asked of the shard that
// leads it, and answered here for others.
//
//     QueryShard ─► query::Queries ─► QuerySource ─┬─ this shard: tables::Store, invoker
//                                                  └─ another:    Rpc, and the same there
#pragma once

#include "engine/admin/admin.h"
#include "engine/cluster/cluster_state.h"
#include "engine/ingress/ingress.h"
#include "engine/invoker/invoker.h"
#include "engine/query/queries.h"
#include "engine/routing/partitions.h"
#include "engine/routing/query_shard.h"
#include "engine/rpc/rpc.h"

namespace perdure::routing {

class QuerySource final : public query::Source, public admin::Queries {
 public:
  struct Parts {
    io::World& world;
    rpc::Rpc& rpc;
    const cluster::ClusterState& state;
    Partitions& partitions;
    const invoker::Invoker& invoker;
    const ingress::Schemas& schema;
    std::uint64_t count;  // of partitions
    query::Options options = {};
    std::function<std::vector<wire::ConsumerStatus>()> kafka_consumers = {};
  };
  explicit QuerySource(const Parts& parts)
      : parts_(parts),
        queries_(parts.world.clock, parts.world.fibers, *this, parts.options),
        query_shard_(parts.world, parts.rpc, queries_) {}

  void serve();  // answers other shards

  // --- query::Source: tries again while nobody leads ---
  std::uint64_t partitions() const override { return parts_.count; }
  wire::Schema schema() const override { return parts_.schema.current(); }
  Result<void> confirm(PartitionId, Instant deadline) override;
  Result<Rows> rows(PartitionId, const tables::KeyRange&, Instant deadline) override;
  Result<std::vector<query::Attempt>> attempts(PartitionId, std::optional<wire::InvocationId> only,
                                               Instant deadline) override;
  Result<Piece> piece(PartitionId, const tables::KeyRange&, Instant deadline) override;
  Result<Values> values(PartitionId, std::span<const std::string> keys, Instant deadline) override;
  Result<std::optional<Moment>> moment(PartitionId, std::span<const std::string> keys,
                                       const tables::KeyRange&, Instant deadline) override;
  Result<Rows> departures(PartitionId, const tables::KeyRange&, Lsn after,
                          Instant deadline) override;
  std::vector<wire::ConsumerStatus> kafka_consumers() override {
    return parts_.kafka_consumers ? parts_.kafka_consumers() : Source::kafka_consumers();
  }
  std::vector<query::ReplicaState> replica_states() override;
  // --- admin::Queries ---
  Result<std::string> query(std::string_view sql, bool as_json, Instant deadline) override {
    return query_shard_.run(sql, as_json ? query::Format::json : query::Format::arrow, deadline);
  }
  Result<std::string> query_as(authz::Caller caller, std::string_view sql, bool as_json,
                               Instant deadline) override {
    return query_shard_.run(sql, as_json ? query::Format::json : query::Format::arrow, deadline,
                            caller);
  }

 private:
  Result<std::string> ask(PartitionId, rpc::Verb, const std::string& question, Instant deadline);
  Result<std::string> ask_once(PartitionId, rpc::Verb, const std::string& question,
                               Instant deadline);
  Result<std::string> rows_here(std::string_view question);
  Result<std::string> confirm_here(std::string_view question);
  Result<std::string> attempts_here(std::string_view question);

  const Parts parts_;
  query::Queries queries_;
  QueryShard query_shard_;
};

}  // namespace perdure::routing
