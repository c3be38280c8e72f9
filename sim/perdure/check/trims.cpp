#include "sim/perdure/check/trims.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/number.h"
#include "engine/tables/keys.h"
#include "engine/tables/rows.h"
#include "sim/framework/tables/tables.h"
#include "sim/perdure/check/durable_snapshots.h"
#include "sim/perdure/cluster/shard_view.h"

namespace perdure::sim {
namespace {

constexpr Nanos until_known = 50'000'000;  // a plan, to the node that made it

// How far the tables on that machine go, whether it is up or not.
Lsn laid_down(Host& host, const std::string& family) {
  const auto rows = host.tables().families.find(family);
  if (rows == host.tables().families.end()) return Lsn(0);
  const auto own = rows->second->find(tables::partition_row_key().str());
  if (own == rows->second->end()) return Lsn(0);
  return wire::decode<tables::PartitionRow>(own->second).value().applied;
}

}  // namespace

// Tables that are RocksDB cannot be looked at while their machine is down.
Trims::Trims(Universe& universe, History::Report report, std::uint32_t copies)
    : universe_(universe), report_(std::move(report)), copies_(copies) {
  if (universe.rocks()) return;
  universe.recorder.watch([this](std::string_view host, std::string_view mark) {
    if (stopped_) return;
    const bool is_new = mark == "processor.leader.announced";
    if (is_new || mark == "node.checkpoint.done") look_at_logs(universe_.host(host), is_new);
    if (mark != "node.plan.changed") return;
    universe_.loop.after(until_known, Life(), Kind::nemesis, 0, [this] { look_at_plan(); });
  });
  universe.recorder.observe([this](const TraceEvent& event) {
    if (!stopped_ && event.name == "node.snapshot.fetched") {
      check_synced(universe_.host(event.host), PartitionId(event.number("partition")),
                   Lsn(event.number("applied")));
    }
    // A partition that is rebuilt from the bucket has no tables of its own yet.
    if (stopped_ || event.name != "tables.snapshot.taken") return;
    if (universe_.host(event.host)
            .tables()
            .families.contains(fmt::format("rebuild-{}", event.number("partition"))))
      return;
    look_at_snapshot(universe_.host(event.host), PartitionId(event.number("partition")),
                     Lsn(event.number("applied")));
  });
}

void Trims::follow_next_cluster() {
  stopped_ = false;
  first_host_ = universe_.hosts().size();
  trimmed_.clear();
  nodes_.clear();
  plan_ = 0;
}

std::vector<Host*> Trims::servers() const {
  std::vector<Host*> servers;
  for (std::size_t i = first_host_; i < universe_.hosts().size(); ++i) {
    if (!universe_.hosts()[i]->helper()) servers.push_back(universe_.hosts()[i].get());
  }
  return servers;
}

// The log is trimmed by what snapshots say of themselves.
void Trims::look_at_snapshot(Host& host, PartitionId partition, Lsn says) {
  const Lsn holds = laid_down(host, fmt::format("partition-{}", partition.raw()));
  if (host.dying() || says <= holds) return;
  report_({.check = "log-trim",
           .subject = "snapshot",
           .detail = fmt::format(
               "{} took a snapshot of partition {} labelled LSN {} from tables at LSN {}",
               host.name(), partition.raw(), says.raw(), holds.raw())});
}

// A fetched snapshot counts as a checkpoint, so a power loss must not take any of its files.
void Trims::check_synced(Host& host, PartitionId partition, Lsn applied) {
  if (host.dying()) return;
  const DiskStore& disk = host.disk();
  const std::string folder = fmt::format("snapshots/{}/", partition.raw());
  const std::vector<std::string> none;
  std::string fetched;  // Its name is LSN-NUMBER.
  for (const std::string& name : disk.list(folder.substr(0, folder.size() - 1)).value_or(none)) {
    if (number_in(name.substr(0, name.find('-'))) == applied.raw()) fetched = name;
  }
  const std::string rows = folder + fetched + "/rows";
  for (const std::string& name : disk.list(rows).value_or(none)) {
    const std::string path = rows + "/" + name;
    if (disk.durable_bytes(path) == disk.bytes(path)) continue;
    return report_({.check = "log-trim",
                    .subject = "fetched snapshot",
                    .detail = fmt::format("{} has fetched a snapshot of partition {}, but {} is "
                                          "not synced",
                                          host.name(), partition.raw(), path)});
  }
}

// Whoever begins to lead finds a log that others trimmed: long ago, maybe.
void Trims::look_at_logs(Host& leader, bool is_new) {
  for (const ShardView& shard : shards_on(leader)) {
    if (!shard.replicas()) continue;
    for (const auto& [id, replica] : shard.replicas()->all()) {
      const auto log = replica->log();
      if (!log || log->trim_point() <= trimmed_[id]) continue;
      trimmed_[id] = log->trim_point();
      if (is_new) continue;
      ++looked_;
      std::string tables = too_few(id, servers());
      if (shard.state()->is_alone()) tables += too_few_snapshots(id, leader);
      if (!tables.empty()) report(id, leader.name() + " trimmed it", tables);
    }
  }
}

void Trims::look_at_plan() {
  if (stopped_) return;
  const cluster::Plan* latest = nullptr;
  for (Host* const host : servers()) {
    for (const ShardView& shard : shards_on(*host)) {
      if (!shard.state()) continue;
      nodes_[shard.layout().node] = host;
      if (shard.state()->plan_version() <= plan_) continue;
      plan_ = shard.state()->plan_version();
      latest = &shard.state()->plan();
    }
  }
  if (latest == nullptr) return;
  for (const cluster::PlanLine& line : latest->lines) {
    std::vector<Host*> replicas;
    for (const NodeId node : line.replicas) {
      if (const auto found = nodes_.find(node); found != nodes_.end()) {
        replicas.push_back(found->second);
      }
    }
    if (replicas.size() < line.replicas.size()) continue;  // nobody ever saw one of them
    ++looked_;
    const std::string tables = too_few(line.partition, replicas);
    if (!tables.empty()) report(line.partition, "the placement moved it to other nodes", tables);
  }
}

std::string Trims::too_few(PartitionId partition, const std::vector<Host*>& hosts) const {
  const auto trimmed = trimmed_.find(partition);
  if (trimmed == trimmed_.end() || trimmed->second == Lsn(0)) return {};
  const std::string family = fmt::format("partition-{}", partition.raw());
  std::uint32_t have = 0;
  if (in_bucket_ && in_bucket_(partition) >= trimmed->second) ++have;
  std::string tables;
  for (Host* const host : hosts) {
    const Lsn there = laid_down(*host, family);
    have += there >= trimmed->second ? 1 : 0;
    tables += fmt::format("{}{} {}", tables.empty() ? "" : ", ", host->name(), there.raw());
  }
  // What was lost may have been the second.
  const auto lost = std::ranges::count_if(
      servers(), [](Host* host) { return host->lost_data() || host->tables().rots > 0; });
  return have + lost >= std::min(copies_, 2u) ? std::string() : tables;
}

std::string Trims::too_few_snapshots(PartitionId partition, Host& host) const {
  const std::vector<Lsn> all = durable_snapshots(host.disk(), partition);
  if (all.size() >= 2 && all[all.size() - 2] >= trimmed_.at(partition)) return {};
  std::string snapshots = "snapshots";
  for (const Lsn each : all) snapshots += fmt::format(" {}", each.raw());
  return snapshots;
}

void Trims::report(PartitionId partition, std::string_view what, std::string_view tables) {
  report_({.check = "log-trim",
           .subject = "partition",
           .detail = fmt::format("partition {} is trimmed through LSN {} ({}), but too few "
                                 "replicas have checkpointed that far: {}",
                                 partition.raw(), trimmed_[partition].raw(), what, tables)});
}

}  // namespace perdure::sim
