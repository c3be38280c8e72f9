#include "engine/reads/follower_reads.h"

#include <vector>

#include "engine/base/probe.h"
#include "engine/flow/policy.h"
#include "engine/io/peers.h"
#include "engine/io/random.h"
#include "engine/io/trace.h"
#include "engine/routing/read_check.h"
#include "engine/wire/features.h"

namespace perdure::reads {
namespace {

constexpr Duration index_within = std::chrono::seconds(1);
constexpr Duration catch_up_within = std::chrono::seconds(1);
constexpr Duration handler_within = std::chrono::seconds(10);
constexpr Duration read_within =
    index_within + catch_up_within + handler_within + std::chrono::seconds(1);

// Nodes of different releases exchange these, so field numbers never change.
struct IndexRequest {
  PartitionId partition;
  static constexpr auto fields = wire::list(wire::field(1, "partition", &IndexRequest::partition));
};
struct IndexResponse {
  Lsn index;
  static constexpr auto fields = wire::list(wire::field(1, "index", &IndexResponse::index));
};
struct ReadRequest {
  wire::Invoke invoke;
  bool stale = false;
  static constexpr auto fields = wire::list(wire::field(1, "invoke", &ReadRequest::invoke),
                                            wire::field(2, "stale", &ReadRequest::stale));
};
struct ReadResponse {
  std::optional<ingress::Answer> answer;
  Fallback fallback = Fallback::unavailable;  // if there is no answer
  static constexpr auto fields = wire::list(wire::field(1, "answer", &ReadResponse::answer),
                                            wire::field(2, "fallback", &ReadResponse::fallback));
};

std::string_view counter_of(Fallback reason) {
  switch (reason) {
    case Fallback::lagging: return "reads.fallbacks.lagging";
    case Fallback::journal: return "reads.fallbacks.journal";
    case Fallback::failed: return "reads.fallbacks.failed";
    case Fallback::upgrade: return "reads.fallbacks.upgrade";
    case Fallback::paused: return "reads.fallbacks.paused";
    case Fallback::unavailable: break;
  }
  return "reads.fallbacks.unavailable";
}

Result<Outcome> cancelled_or(const Error& error, Fallback reason) {
  if (error.code == Code::cancelled) return std::unexpected(error);
  return reason;
}

std::unexpected<Error> no_replica() {
  return fail(Code::retry_later, "the partition is not open on this node");
}

}  // namespace

FollowerReads::FollowerReads(const Parts& parts, const invoker::Options& options)
    : parts_(parts),
      from_leader_(parts.world.fibers, [this](PartitionId id) { return ask_leader(id); }),
      confirmed_here_(parts.world.fibers, [this](PartitionId id) { return confirm(id); }),
      runner_(parts.world, parts.partitions, parts.schemas, options) {}

void FollowerReads::serve() {
  parts_.rpc.serve(rpc::Verb::read_index, [this](std::string_view bytes) -> Result<std::string> {
    TRY(request, wire::decode<IndexRequest>(bytes));
    if (!parts_.partitions.find(request.partition)) return no_replica();
    TRY(index, confirmed_here_.fresh(request.partition, parts_.world.fibers.now() + index_within));
    return wire::encode(IndexResponse{.index = index});
  });
  parts_.rpc.serve_long(
      rpc::Verb::follower_read,
      [this](std::string_view bytes, const rpc::Asker& caller) -> Result<std::string> {
        TRY(request, wire::decode<ReadRequest>(bytes));
        if (!parts_.rpc.may_wait(caller)) return fail(Code::retry_later, "too many reads wait");
        const rpc::Rpc::Waiting waiting(parts_.rpc, caller);
        TRY(outcome, read_here(request.invoke, request.stale));
        if (const auto* reason = std::get_if<Fallback>(&outcome)) {
          return wire::encode(ReadResponse{.fallback = *reason});
        }
        return wire::encode(ReadResponse{.answer = std::get<ingress::Answer>(std::move(outcome))});
      });
}

void FollowerReads::stop() {
  runner_.stop();
  from_leader_.stop();
  confirmed_here_.stop();
}

// --- on the shard of the ingress -----------------------------------------------------------------

Result<std::optional<ingress::ReadResult>> FollowerReads::read(const wire::Invoke& invoke,
                                                               wire::ReadMode mode) {
  CHECK(mode != wire::ReadMode::leader);
  CHECK(invoke.target.handler_type == wire::HandlerType::shared);
  if (parts_.state.nodes().features < wire::release_3) return fall_back(Fallback::upgrade);
  if (parts_.state.is_paused()) return fall_back(Fallback::paused);
  // Only the leader applies limits and pauses.
  if (flow::may_hold_back(parts_.schemas.current(), invoke.target)) return std::nullopt;
  if (is_known_to_journal(invoke.target)) return fall_back(Fallback::journal);
  const auto replica = choose_replica(parts_.partitions.partition_of(invoke.id.partition_key));
  if (!replica) return fall_back(Fallback::unavailable);

  TRY(outcome, read_at(*replica, invoke, mode == wire::ReadMode::stale));
  if (auto* answer = std::get_if<ingress::Answer>(&outcome)) {
    return ingress::ReadResult{.answer = std::move(*answer), .node = replica->node};
  }
  const Fallback reason = std::get<Fallback>(outcome);
  if (reason == Fallback::journal) remember_that_it_journals(invoke.target);
  return fall_back(reason);
}

// This node if it follows the partition; else any live follower; else the leader, which still
// saves the handler's records.
std::optional<io::ShardAddress> FollowerReads::choose_replica(PartitionId partition) {
  const cluster::PlanLine* line = parts_.state.line_of(partition);
  if (line == nullptr) return std::nullopt;
  std::vector<NodeId> followers;
  for (const NodeId node : line->replicas) {
    if (node == line->leader) continue;
    if (node == parts_.world.peers.self().node) return parts_.state.shard_of(node, partition);
    if (parts_.state.is_usable(node)) followers.push_back(node);
  }
  if (followers.empty()) return parts_.state.leader_of(partition);
  const std::uint64_t chosen = parts_.world.random.below("reads.follower", followers.size());
  return parts_.state.shard_of(followers[chosen], partition);
}

Result<Outcome> FollowerReads::read_at(io::ShardAddress replica, const wire::Invoke& invoke,
                                       bool stale) {
  if (replica == parts_.world.peers.self()) return read_here(invoke, stale);
  const Result<std::string> bytes =
      parts_.rpc.ask(replica, rpc::Verb::follower_read,
                     wire::encode(ReadRequest{.invoke = invoke, .stale = stale}),
                     parts_.world.fibers.now() + read_within);
  if (!bytes) return cancelled_or(bytes.error(), Fallback::unavailable);
  Result<ReadResponse> response = wire::decode<ReadResponse>(*bytes);
  if (!response) return Fallback::unavailable;
  if (!response->answer) return response->fallback;
  return std::move(*response->answer);
}

bool FollowerReads::is_known_to_journal(const wire::Target& target) {
  const std::uint64_t version = parts_.schemas.current().version;
  if (std::exchange(journaling_schema_, version) != version) journaling_.clear();
  return !journaling_.empty() && journaling_.contains({target.service, target.handler});
}

void FollowerReads::remember_that_it_journals(const wire::Target& target) {
  if (!journaling_.emplace(target.service, target.handler).second) return;
  parts_.world.trace.event(
      io::Level::warn, "reads.handler.moved_to_leader",
      {{"service", target.service},
       {"handler", target.handler},
       {"why", "it does more than read state; set its perdure.reads to leader"}});
}

std::nullopt_t FollowerReads::fall_back(Fallback reason) const {
  parts_.world.trace.count(counter_of(reason));
  return std::nullopt;
}

// --- on the shard of the replica -----------------------------------------------------------------

Result<Outcome> FollowerReads::read_here(const wire::Invoke& invoke, bool stale) {
  const io::Fibers& fibers = parts_.world.fibers;
  const Instant began = fibers.now();
  const PartitionId partition = parts_.partitions.partition_of(invoke.id.partition_key);
  if (!parts_.partitions.find(partition)) return Fallback::unavailable;
  parts_.world.trace.event(io::Level::debug, "reads.began", {{"read", invoke.random_seed}});

  const std::optional<Lsn> recent =
      stale ? from_leader_.recent(partition, staleness_max) : std::nullopt;
  const Result<Lsn> index = recent ? *recent : from_leader_.fresh(partition, began + index_within);
  if (!index) return cancelled_or(index.error(), Fallback::unavailable);
  const Result<void> caught_up = catch_up(partition, *index);
  if (!caught_up) return cancelled_or(caught_up.error(), Fallback::lagging);
  parts_.world.trace.took("reads.wait", fibers.now() - began);
  parts_.world.trace.event(io::Level::debug, "reads.caught_up",
                           {{"read", invoke.random_seed},
                            {"partition", partition.raw()},
                            {"index", index->raw()},
                            {"stale", stale ? 1U : 0U}});

  // The node of the ingress may not know of the pause yet, or it began during the wait.
  if (parts_.state.is_paused()) return Fallback::paused;
  Result<Outcome> outcome = runner_.run(invoke, *index, fibers.now() + handler_within);
  if (outcome && std::holds_alternative<ingress::Answer>(*outcome)) {
    parts_.world.trace.count(stale ? "reads.served.stale" : "reads.served.linearizable");
  }
  return outcome;
}

// After one read has waited in vain, the others do not wait until the replica has come that far.
Result<void> FollowerReads::catch_up(PartitionId partition, Lsn index) {
  const std::shared_ptr<processor::Partition> replica = parts_.partitions.find(partition);
  if (!replica) return no_replica();
  if (replica->applied() >= index) return {};
  if (replica->applied() < missed_[partition]) return fail(Code::timed_out, "the replica lags");
  Result<void> reached = replica->catch_up(index, parts_.world.fibers.now() + catch_up_within);
  if (!reached && reached.error().code == Code::timed_out) missed_[partition] = index;
  return reached;
}

Result<Lsn> FollowerReads::ask_leader(PartitionId partition) {
  const Instant deadline = parts_.world.fibers.now() + index_within;
  const auto leader = parts_.state.leader_of(partition);
  if (!leader) return fail(Code::retry_later, "the partition has no leader");
  if (*leader == parts_.world.peers.self()) return confirmed_here_.fresh(partition, deadline);
  TRY(bytes,
      parts_.rpc.ask(*leader, rpc::Verb::read_index,
                     wire::encode(IndexRequest{.partition = partition}), deadline, partition));
  TRY(response, wire::decode<IndexResponse>(bytes));
  return response.index;
}

// --- on the shard of the leader ------------------------------------------------------------------

Result<Lsn> FollowerReads::confirm(PartitionId partition) {
  const std::shared_ptr<processor::Partition> leader = parts_.partitions.find(partition);
  if (!leader || !leader->leads()) {
    PROBE("reads.index_asked_of_former_leader");
    return fail(Code::retry_elsewhere, "this node is not the partition's leader");
  }
  const Lsn before = leader->applied();
  const routing::ReadCheck check(routing::Read::current, parts_.state.is_alone());
  if (check.step() == routing::ReadCheck::Step::confirm) {
    parts_.world.trace.count("reads.leadership_checks");
    TRY_VOID(leader->confirm(parts_.world.fibers.now() + index_within));
  }
  // Only a record that was committed meanwhile shows that no successor has sealed the log.
  CHECK(leader->applied() > before || parts_.state.is_alone());
  // Followers learn late that the last record is committed, and empty records change no row.
  return leader->last_change();
}

}  // namespace perdure::reads
