#include "engine/ops/probes.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "engine/ops/json.h"

namespace perdure::ops {
namespace {

const PartitionView* replica_on(const NodeFacts& node, std::uint64_t partition) {
  for (const std::optional<ShardView>& shard : node.shards) {
    if (!shard) continue;
    const auto found = std::ranges::find(shard->partitions, partition, &PartitionView::id);
    if (found != shard->partitions.end()) return &*found;
  }
  return nullptr;
}

// Empty if the replica has caught up.
std::string why_behind(const PlacedPartition& placed, const PartitionView* replica) {
  if (replica == nullptr || replica->broken) return "has not opened its tables";
  if (replica->leads) return "";
  if (placed.led_here) return "has not taken the lead yet";
  if (!placed.leader_applied) return "has no leader to compare with yet";
  if (replica->applied + Probes::lag_records_max >= *placed.leader_applied) return "";
  return "is " + std::to_string(*placed.leader_applied - replica->applied) +
         " records behind its leader";
}

std::optional<Reason> first_behind(const NodeFacts& node) {
  for (const PlacedPartition& placed : node.partitions) {
    if (!placed.placed_here || !placed.available) continue;
    const std::string why = why_behind(placed, replica_on(node, placed.id));
    if (why.empty()) continue;
    return Reason{"catching_up", "partition " + std::to_string(placed.id) + " " + why};
  }
  return std::nullopt;
}

bool has_stalled_write(const NodeFacts& node) {
  return std::ranges::any_of(node.shards, [](const std::optional<ShardView>& shard) {
    return shard && std::ranges::any_of(shard->streams, [](const StreamView& stream) {
             return stream.write_age >= Probes::write_age_max;
           });
  });
}

}  // namespace

Reasons Probes::liveness(const NodeFacts& node, Instant now) {
  Reasons reasons;
  const auto before = std::exchange(pending_, {});
  // A shard does not answer while it waits for other nodes at the start.
  if (node.phase != NodeFacts::Phase::serving) return reasons;
  const auto is_stuck = [&](std::string_view code, std::uint64_t id, std::uint64_t position) {
    const auto earlier = before.find({code, id});
    const bool moved = earlier == before.end() || earlier->second.position != position;
    const Instant since = moved ? now : earlier->second.since;
    pending_[{code, id}] = {.position = position, .since = since};
    return now - since >= stuck_after;
  };
  for (std::size_t shard = 0; shard < node.shards.size(); ++shard) {
    if (!node.shards[shard]) {
      reasons.push_back({"shard_stuck", "shard " + std::to_string(shard) + " does not respond"});
      continue;
    }
    for (const StreamView& stream : node.shards[shard]->streams) {
      if (!stream.syncing || !is_stuck("disk_stuck", stream.id, stream.durable)) continue;
      reasons.push_back(
          {"disk_stuck", "a sync of log stream " + std::to_string(stream.id) + " does not return"});
    }
    for (const PartitionView& replica : node.shards[shard]->partitions) {
      const bool has_work = replica.leads && replica.committed > replica.applied;
      if (!has_work || !is_stuck("partition_stuck", replica.id, replica.applied)) continue;
      reasons.push_back({"partition_stuck", "partition " + std::to_string(replica.id) +
                                                " does not apply its committed records"});
    }
  }
  return reasons;
}

Reasons Probes::readiness(const NodeFacts& node, Instant now) {
  Reasons reasons = liveness(node, now);
  if (node.phase == NodeFacts::Phase::starting) {
    return {{"starting", "the node is joining its cluster or opening its data"}};
  }
  if (node.phase == NodeFacts::Phase::stopping) return {{"stopping", "the node is shutting down"}};
  if (node.draining) reasons.push_back({"draining", "the node is being drained"});
  if (node.sickness) {
    reasons.push_back({node.sickness->defect, "the node is sick: " + node.sickness->why});
  } else if (has_stalled_write(node)) {
    reasons.push_back({"disk_stalled", "a write to the log has been waiting for seconds"});
  }
  if (node.disk && node.disk->is_full()) {
    reasons.push_back({"disk_full", "the disk has " + std::to_string(node.disk->free_bytes) +
                                        " bytes free, and the node takes no new work below " +
                                        std::to_string(node.disk->reserve_bytes)});
  }
  if (std::ranges::none_of(node.partitions, &PlacedPartition::available)) {
    reasons.push_back({"no_leader",
                       "no partition has both a leader and enough log servers that this node can "
                       "reach"});
  } else if (!caught_up_) {
    std::optional<Reason> behind = first_behind(node);
    caught_up_ = !behind;
    if (behind) reasons.push_back(*std::move(behind));
  }
  return reasons;
}

std::string probe_text(const Reasons& reasons, std::string_view passed, std::string_view failed) {
  Json listed = Json::array();
  for (const Reason& reason : reasons) {
    listed.push_back({{"code", reason.code}, {"message", reason.message}});
  }
  return json_line({{"status", reasons.empty() ? passed : failed}, {"reasons", std::move(listed)}});
}

}  // namespace perdure::ops
