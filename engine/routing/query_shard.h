// engine/routing/query_shard.h
//
// Runs a node's SQL on its last shard. The admin API is on shard 0, which also serves the metadata
// group's Raft and gossip, and a query must not delay those. A node with one shard has no other.
//
//     shard 0 ── query ──────────────► last shard: query::Queries
//             ◄─ query_piece, … ─────  all but the last piece of a large result
//             ◄─ the last piece ─────
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "engine/base/usage.h"
#include "engine/query/queries.h"
#include "engine/rpc/rpc.h"

namespace perdure::routing {

class QueryShard {
 public:
  QueryShard(io::World& world, rpc::Rpc& rpc, query::Queries& queries)
      : world_(world), rpc_(rpc), queries_(queries) {}

  void serve();  // answers other shards
  // Parks. The errors are those of query::Queries::run().
  Result<std::string> run(std::string_view sql, query::Format, Instant deadline,
                          authz::Caller caller = authz::Caller(nullptr));

 private:
  Result<std::string> run_for(const rpc::Asker&, std::string_view request);
  Result<std::string> receive_piece(std::string_view request);

  io::World& world_;
  rpc::Rpc& rpc_;
  query::Queries& queries_;
  // The results as far as they have arrived, by query number.
  Usage<"routing.query_results", std::map<std::uint64_t, std::string>> results_;
  std::uint64_t queries_sent_ = 0;
};

}  // namespace perdure::routing
