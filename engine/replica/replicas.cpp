#include "engine/replica/replicas.h"

#include <algorithm>
#include <string>

#include "engine/io/clock.h"
#include "engine/replica/family.h"

namespace perdure::replica {

Replicas::Replicas(const ReplicaNeeds& needs)
    : needs_(needs), changed_(needs.world.fibers), group_(needs.world.fibers) {}

void Replicas::start() {
  started_ = true;
  make_ours();
  group_.start("node.replicas", [this] { run(); });
}

void Replicas::rest() {
  group_.stop();
  started_ = false;
  for (auto& [id, replica] : replicas_) replica->rest();
}

void Replicas::stop() {
  rest();
  for (auto& [id, replica] : replicas_) replica->stop();
  replicas_.clear();
}

void Replicas::look() {
  if (!started_) return;
  for (auto& [id, replica] : replicas_) replica->look();
  make_ours();
  changed_.notify_all();
}

void Replicas::make_ours() {
  for (const cluster::PlanLine& line : needs_.state.plan().lines) {
    if (!is_ours(line) || replicas_.contains(line.partition) || discarding_ == line.partition)
      continue;
    auto replica = std::make_shared<Replica>(needs_, line.partition);
    replica->start();
    replicas_.emplace(line.partition, std::move(replica));
  }
}

bool Replicas::is_ours(const cluster::PlanLine& line) const {
  return std::ranges::find(line.replicas, needs_.layout.node) != line.replicas.end() &&
         needs_.layout.shard_of(line.partition) == needs_.world.peers.self().shard;
}

// Deletes the data of replicas that have moved to other nodes. The placement drops a replica only
// after those that stay have its data (cluster/removal.h).
Result<void> Replicas::discard_moved() {
  io::World& world = needs_.world;
  TRY(families, world.tables.list());
  for (const PartitionId id : needs_.layout.partitions_of_shard(world.peers.self().shard)) {
    const cluster::PlanLine* const line = needs_.state.line_of(id);
    if (line == nullptr || !line->leader || is_ours(*line) || replicas_.contains(id)) continue;
    if (std::ranges::count(families, family_of(id)) == 0) continue;
    discarding_ = id;
    Result<void> done = tables::Snapshots(world.disk, world.trace, id).remove_all();
    if (done) done = world.tables.drop(family_of(id));
    CHECK(!replicas_.contains(id));  // Its tables would have been dropped under it.
    discarding_.reset();
    if (!group_.cancelled()) make_ours();
    TRY_VOID(done);
    world.trace.event(io::Level::info, "node.replica.discarded", {{"partition", id.raw()}});
  }
  return {};
}

// Stops the replicas that have moved. Their data stays until space is low, because a replica
// that comes back then needs no snapshot.
void Replicas::run() {
  while (true) {
    if (needs_.state.disk().report.level >= cluster::DiskLevel::low) {
      if (const Result<void> discarded = discard_moved(); !discarded) {
        needs_.world.trace.event(io::Level::warn, "node.replica.not_discarded",
                                 {{"why", discarded.error().detail}});
      }
    }
    const auto lost = std::ranges::find_if(replicas_, [this](const auto& each) {
      const cluster::PlanLine* const line = needs_.state.line_of(each.first);
      return line == nullptr || !is_ours(*line);
    });
    if (lost == replicas_.end()) {
      if (!changed_.wait()) return;
      continue;
    }
    const PartitionId id = lost->first;
    lost->second->stop();  // parks; if it is ours again meanwhile, look() finds it missing
    replicas_.erase(id);
    make_ours();
  }
}

Result<void> Replicas::wait_settled() {
  Result<void> failure;
  const auto all = replicas_;  // some may move away meanwhile
  for (const auto& [id, replica] : all) {
    const Result<void> settled = replica->wait_settled();
    if (settled || !failure || !replicas_.contains(id)) continue;
    failure = fail(settled.error().code,
                   "partition " + std::to_string(id.raw()) + ": " + settled.error().detail);
  }
  return failure;
}

bool Replicas::can_serve_in_part() const {
  std::size_t working = 0;
  for (const auto& [id, replica] : replicas_) {
    if (replica->partition() != nullptr && replica->partition()->leads()) {
      ++working;
    } else if (!replica->has_lost_tables()) {
      return false;
    }
  }
  return working > 0;
}

Result<void> Replicas::wait_until_none_leads(Instant deadline) {
  const auto may_go = [this](const auto& each) {
    const processor::Partition* const partition = each.second->partition();
    return partition != nullptr && partition->leads() && has_heir(each.first);
  };
  constexpr Duration look_again = std::chrono::milliseconds(20);
  while (std::ranges::any_of(replicas_, may_go)) {
    if (needs_.world.clock.steady() >= deadline)
      return fail(Code::timed_out, "this node still leads some partitions");
    TRY_VOID(needs_.world.fibers.sleep_until(needs_.world.clock.steady() + look_again));
  }
  return {};
}

bool Replicas::has_heir(PartitionId partition) const {
  const cluster::PlanLine* const line = needs_.state.line_of(partition);
  return line != nullptr && !line->frozen &&
         std::ranges::any_of(line->replicas, [this](NodeId node) {
           return node != needs_.layout.node && needs_.state.is_usable(node);
         });
}

void Replicas::check_invariants() const {
  for (const auto& [id, replica] : replicas_) replica->check_invariants();
}

}  // namespace perdure::replica
