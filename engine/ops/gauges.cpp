#include "engine/ops/gauges.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/ops/cluster_view.h"
#include "engine/ops/node_facts.h"

namespace perdure::ops {
namespace {

std::string seconds_text(std::chrono::milliseconds span) {
  const std::string fraction = std::to_string(1000 + span.count() % 1000).substr(1);
  return std::to_string(span.count() / 1000) + "." + fraction;
}

class Gauges {
 public:
  void begin(std::string_view name, std::string_view help) {
    metric_ = "perdure_" + std::string(name);
    text_ += "# HELP " + metric_ + " " + std::string(help) + "\n# TYPE " + metric_ + " gauge\n";
  }
  void add(std::string_view label, std::string_view value, std::uint64_t number) {
    line("{" + std::string(label) + "=\"" + std::string(value) + "\"}", std::to_string(number));
  }
  void only(std::string_view name, std::string_view help, std::uint64_t number) {
    begin(name, help);
    line("", std::to_string(number));
  }
  void line(std::string_view labels, std::string_view value) {
    text_.append(metric_).append(labels).append(" ").append(value).append("\n");
  }
  std::string take() { return std::move(text_); }

 private:
  std::string text_, metric_;
};

// Of all shards, as if they were one.
ShardView together(const NodeFacts& node) {
  ShardView all;
  for (const std::optional<ShardView>& view : node.shards) {
    if (!view) continue;
    all.partitions.insert(all.partitions.end(), view->partitions.begin(), view->partitions.end());
    all.streams.insert(all.streams.end(), view->streams.begin(), view->streams.end());
    all.backlogs.insert(all.backlogs.end(), view->backlogs.begin(), view->backlogs.end());
    all.requests += view->requests;
    all.running += view->running;
    all.queued += view->queued;
    all.retrying += view->retrying;
    all.flow_waiting += view->flow_waiting;
    all.flow_lanes += view->flow_lanes;
    all.flow_slots += view->flow_slots;
    all.flow_permit_requests += view->flow_permit_requests;
    all.log_disk_bytes += view->log_disk_bytes;
    all.log_live_bytes += view->log_live_bytes;
    all.backup_lag = std::max(all.backup_lag, view->backup_lag);
  }
  std::ranges::sort(all.partitions, {}, &PartitionView::id);
  return all;
}

void add_partition_gauges(Gauges& gauges, const std::vector<PartitionView>& partitions) {
  const auto add = [&](std::string_view name, std::string_view help,
                       std::string (*value)(const PartitionView&)) {
    gauges.begin(name, help);
    for (const PartitionView& each : partitions) {
      gauges.line("{partition=\"" + std::to_string(each.id) + "\"}", value(each));
    }
  };
  add("partition_applied", "The LSN of the last record that this replica has applied.",
      [](const PartitionView& p) { return std::to_string(p.applied); });
  add("partition_log_records", "Committed records that are not trimmed yet; 0 on a follower.",
      [](const PartitionView& p) { return std::to_string(p.committed - p.trimmed); });
  add("partition_table_bytes", "The size of the replica's tables in its newest snapshot.",
      [](const PartitionView& p) { return std::to_string(p.table_bytes); });
  add("partition_snapshot_age_seconds",
      "Time since the replica took a snapshot, or since it opened if it has taken none.",
      [](const PartitionView& p) { return seconds_text(p.snapshot_age); });
  add("partition_records_since_snapshot", "Applied records that the newest snapshot lacks.",
      [](const PartitionView& p) {
        return std::to_string(p.applied - std::min(p.applied, p.snapshot_lsn));
      });
}

void add_unhealthy_nodes(Gauges& gauges, const ClusterGaugeSources& r) {
  gauges.begin("node_unhealthy", "1 if that node is suspect, dead or sick, as this node sees it.");
  if (r.state == nullptr || r.detector == nullptr) return;
  for (const membership::NodeEntry& node : r.state->nodes().nodes) {
    if (node.state == membership::NodeState::gone) continue;
    const membership::Health health = r.detector->health(node.id);
    const bool is_away =
        health == membership::Health::suspect || health == membership::Health::dead;
    gauges.add("node", "N" + std::to_string(node.id.raw()),
               is_away || r.sick.contains(node.id) ? 1 : 0);
  }
}

}  // namespace

std::string gauges_text(const ViewSources& r) {
  return gauges_text(node_facts(r, nullptr, NodeFacts::Phase::serving));
}

std::string gauges_text(const NodeFacts& facts) {
  const ShardView node = together(facts);
  std::uint64_t leaders = 0, stalled = 0, broken = 0, dirty_bytes = 0, segments = 0;
  for (const PartitionView& partition : node.partitions) {
    broken += partition.broken ? 1 : 0;
    leaders += partition.leads && !partition.broken ? 1 : 0;
    stalled += partition.is_stalled ? 1 : 0;
    dirty_bytes += partition.dirty_bytes;
  }
  for (const StreamView& stream : node.streams) segments += stream.segments;
  Gauges gauges;
  gauges.begin("partitions", "Replicas on this node, by what they are doing.");
  gauges.add("mode", "leader", leaders - stalled);
  gauges.add("mode", "stalled", stalled);
  gauges.add("mode", "follower", node.partitions.size() - leaders - broken);
  gauges.add("mode", "broken", broken);
  add_partition_gauges(gauges, node.partitions);
  gauges.begin("invocations", "Invocations that run, wait for a free slot, or wait for a retry.");
  gauges.add("state", "running", node.running);
  gauges.add("state", "queued", node.queued);
  gauges.add("state", "retrying", node.retrying);
  std::map<std::string, std::uint64_t> backlogs;
  for (const BacklogView& each : node.backlogs) backlogs[each.service] += each.in_memory;
  gauges.begin("backlog_in_memory", "Waiting invocations and lanes of services that have many.");
  for (const auto& [service, in_memory] : backlogs) gauges.add("service", service, in_memory);
  gauges.only("flow_waiting", "Invocations that wait in a lane of flow control.",
              node.flow_waiting);
  gauges.only("flow_lanes", "Lanes of flow control that are not empty.", node.flow_lanes);
  gauges.only("flow_slots", "Invocations that have a slot of flow control.", node.flow_slots);
  gauges.only("flow_permit_requests", "Requests for a permit of a cluster limit that wait.",
              node.flow_permit_requests);
  gauges.only("requests", "Ingress requests that are being served.", node.requests);
  gauges.only("log_disk_bytes", "The size of the log's files.", node.log_disk_bytes);
  gauges.only("log_live_bytes", "The size of the untrimmed records in the log's files.",
              node.log_live_bytes);
  gauges.only("log_segments", "Segment files of the log that are in use.", segments);
  gauges.only("tables_dirty_bytes", "Changed rows that are only in memory and in the log.",
              dirty_bytes);
  if (facts.disk) {
    gauges.only("disk_free_bytes", "The free space of the data directory's disk.",
                facts.disk->free_bytes);
    gauges.only("disk_reserve_bytes", "With less free space than this, the node takes no new work.",
                facts.disk->reserve_bytes);
    gauges.only("disk_level", "How full the disk is: 0 ok, 1 low, 2 full, 3 critical.",
                std::to_underlying(facts.disk->report.level));
  }
  if (node.backup_lag) {
    gauges.begin("backup_lag_seconds",
                 "The age of the oldest record on this node's leaders that no restore point has.");
    gauges.line("", seconds_text(*node.backup_lag));
  }
  return gauges.take();
}

std::string cluster_gauges_text(const ClusterGaugeSources& r) {
  Gauges gauges;
  gauges.only("live", "1 if /health/live passes.", r.is_live ? 1 : 0);
  gauges.only("ready", "1 if /health/ready passes.", r.is_ready ? 1 : 0);
  gauges.only("cluster_partitions", "Partitions of the cluster.", r.node.partitions.size());
  gauges.only("cluster_paused", "1 if no handler starts until an operator resumes the cluster.",
              r.state != nullptr && r.state->is_paused() ? 1 : 0);
  gauges.only("data_loss_reports", "Reports of lost data that no operator has cleared.",
              r.loss_reports);

  std::map<membership::Health, std::uint64_t> nodes;
  if (r.state != nullptr && r.detector != nullptr) {
    for (const membership::NodeEntry& node : r.state->nodes().nodes) {
      if (node.state != membership::NodeState::gone) ++nodes[r.detector->health(node.id)];
    }
  }
  gauges.begin("cluster_nodes", "Nodes of the cluster, by their health as this node sees it.");
  using enum membership::Health;
  for (const membership::Health health : {unknown, alive, suspect, dead}) {
    gauges.add("health", membership::name_of(health), nodes[health]);
  }
  add_unhealthy_nodes(gauges, r);
  if (r.is_backup_damaged) {
    gauges.only("backup_damaged", "1 while this node repairs the newest restore point.",
                *r.is_backup_damaged ? 1 : 0);
  }
  if (r.raft != nullptr) {
    gauges.only("metadata_term", "The Raft term of the metadata group. Each election raises it.",
                r.raft->term().raw());
    gauges.only("metadata_has_leader", "1 if this node knows a leader of the metadata group.",
                r.raft->leader() ? 1 : 0);
  }
  return gauges.take();
}

}  // namespace perdure::ops
