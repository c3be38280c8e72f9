#include "engine/routing/query_shard.h"

#include <algorithm>

#include "engine/base/bytes.h"
#include "engine/base/knob.h"

namespace perdure::routing {
namespace {

constexpr std::size_t result_piece_bytes = 4 << 20;  // A result may be larger than a frame.
// The other shard gets this much longer, so that its own error about the time limit arrives.
constexpr Duration query_grace = std::chrono::seconds(1);
constexpr Duration query_time_max = std::chrono::hours(24);

struct QueryRequest {
  std::uint64_t number = 0;
  std::string sql;
  bool is_json = false;
  std::chrono::milliseconds within{0};
  std::optional<std::string> permissions = {};  // absent: unlimited
  static constexpr auto fields = wire::list(
      wire::field(1, "number", &QueryRequest::number), wire::field(2, "sql", &QueryRequest::sql),
      wire::field(3, "is_json", &QueryRequest::is_json),
      wire::field(4, "within", &QueryRequest::within),
      wire::field(5, "permissions", &QueryRequest::permissions));
};

}  // namespace

void QueryShard::serve() {
  rpc_.serve_long(rpc::Verb::query, [this](std::string_view request, const rpc::Asker& asker) {
    return run_for(asker, request);
  });
  rpc_.serve(rpc::Verb::query_piece,
             [this](std::string_view request) { return receive_piece(request); });
}

Result<std::string> QueryShard::run(std::string_view sql, query::Format format, Instant deadline,
                                    authz::Caller caller) {
  const io::ShardAddress self = world_.peers.self();
  const io::ShardAddress last{.node = self.node, .shard = world_.peers.shards() - 1};
  // A statement that is too long is refused here, before it has to fit a frame.
  if (self == last || sql.size() > query::Options().text_bytes_max) {
    return queries_.run(sql, format, deadline, caller);
  }
  const Instant now = world_.fibers.now();
  const Duration within = std::clamp(deadline - now, Duration::zero(), query_time_max);
  QueryRequest request{.number = ++queries_sent_,
                       .sql = std::string(sql),
                       .is_json = format == query::Format::json,
                       .within = std::chrono::ceil<std::chrono::milliseconds>(within)};
  if (caller.permissions() != nullptr) request.permissions = caller.permissions()->text();
  const auto arrived = results_.try_emplace(request.number).first;
  Result<std::string> result =
      rpc_.ask(last, rpc::Verb::query, wire::encode(request), now + within + query_grace);
  if (result && !arrived->second.empty()) *result = std::move(arrived->second.append(*result));
  results_.erase(arrived);
  return result;
}

Result<std::string> QueryShard::run_for(const rpc::Asker& asker, std::string_view request) {
  TRY(wanted, wire::decode<QueryRequest>(request));
  if (!rpc_.may_wait(asker))
    return fail(Code::retry_later, "too many requests are waiting; retry later");
  const rpc::Rpc::Waiting waiting(rpc_, asker);
  const Instant deadline = world_.fibers.now() + wanted.within;
  const auto permissions = authz::Permissions::from_text(wanted.permissions.value_or(""));
  TRY(result, queries_.run(wanted.sql, wanted.is_json ? query::Format::json : query::Format::arrow,
                           deadline, authz::Caller(wanted.permissions ? &permissions : nullptr)));
  std::string_view rest = result;
  const std::size_t piece_bytes = knob("query.result_piece_bytes", result_piece_bytes, 256);
  for (; rest.size() > piece_bytes; rest.remove_prefix(piece_bytes)) {
    std::string piece;
    put_be(piece, wanted.number);
    piece.append(rest.substr(0, piece_bytes));
    TRY_VOID(rpc_.ask(asker.shard, rpc::Verb::query_piece, piece, deadline + query_grace));
  }
  return std::string(rest);
}

Result<std::string> QueryShard::receive_piece(std::string_view request) {
  const auto result = request.size() < sizeof(std::uint64_t)
                          ? results_.end()
                          : results_.find(get_be<std::uint64_t>(request));
  if (result == results_.end()) return fail(Code::cancelled, "the query was cancelled");
  result->second.append(request.substr(sizeof(std::uint64_t)));
  return std::string();
}

}  // namespace perdure::routing
