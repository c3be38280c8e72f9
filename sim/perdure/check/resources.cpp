#include "sim/perdure/check/resources.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <set>
#include <vector>

#include "sim/framework/disk/disk_store.h"
#include "sim/framework/network/network.h"
#include "sim/perdure/check/properties.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/cluster/shard_view.h"

namespace perdure::sim {
namespace {

constexpr std::size_t idle_samples = 9;
constexpr Nanos sample_gap = 137 * millisecond;   // It is no multiple of a node's intervals.
constexpr Nanos released_at_most = 330 * second;  // An HTTP connection may idle for 5 minutes.
constexpr std::uint64_t files_of_a_kind_per_stream_max = 3;
// The WAL leaves three files as they are, and more while a quarter of them is live. It also has
// the next file and a spare.
constexpr std::uint64_t idle_segments_max = 5, bytes_per_live_byte_max = 4;

// These are open for as long as they exist, and their number follows from the data.
bool stores_data(const std::string& kind) {
  return kind.ends_with(".segment") || kind.ends_with(".sst");
}

std::vector<std::uint32_t> shards_of(const Fleet& fleet) {
  std::vector<std::uint32_t> shards;
  for (const Host* node : fleet.hosts()) shards.push_back(node->shards());
  return shards;
}

// A node whose resharding has failed tries again at its next start.
std::size_t count_wal_streams(const Fleet& fleet) {
  std::size_t streams = 0;
  for (Host* node : fleet.hosts()) {
    for (const ShardView& shard : shards_on(*node)) streams += shard.wals().size();
  }
  return streams;
}

// A log server keeps state for each open loglet whose nodeset it is in, and more if the leader is
// another node.
struct LogletMembers {
  std::size_t all = 0, remote = 0;
};

LogletMembers open_loglet_members(const Fleet& fleet) {
  LogletMembers members;
  for (Host* node : fleet.hosts()) {
    for (const ShardView& shard : shards_on(*node)) {
      if (!shard.replicas()) continue;
      for (const auto& [partition, replica] : shard.replicas()->all()) {
        if (!replica->log()) continue;
        const std::vector<log::Member>& nodeset = replica->log()->chain().loglets.back().nodeset;
        members.all += nodeset.size();
        members.remote += nodeset.size() - static_cast<std::size_t>(std::ranges::count(
                                               nodeset, shard.layout().node, &log::Member::node));
      }
    }
  }
  return members;
}

}  // namespace

Resources::Resources(Experiment& experiment, const Fleet& fleet)
    : experiment_(experiment), fleet_(fleet), shards_(shards_of(fleet)) {
  raise_idle_levels();
}

bool Resources::return_to_idle() {
  // The idle levels grow with the number of shards, or with that of their pairs.
  const auto shards_then = std::reduce(shards_.begin(), shards_.end());
  const std::vector<std::uint32_t> shards = shards_of(fleet_);
  if (const auto now = std::reduce(shards.begin(), shards.end()); now > shards_then) {
    for (auto& [type, level] : idle_)
      level = level * now * now / shards_then / shards_then + (level > 0 ? 1 : 0);
  }
  Universe& universe = experiment_.universe();
  // A server keeps a connection for as long as its client does.
  for (const auto& client : universe.hosts()) {
    for (const Host* node : fleet_.hosts()) {
      if (client->helper()) universe.network().reset_connections_opened_by(*client, *node);
    }
  }
  ResourceLedger least = sample();
  const Nanos latest = universe.loop.now() + released_at_most;
  while (!excess_in(least).empty() && universe.loop.now() < latest && !universe.loop.stopped()) {
    run_for(sample_gap);
    ResourceLedger now = sample();
    for (auto& [type, amount] : least) amount = std::min(amount, now[type]);
  }
  universe.recorder.count("check.resources.compared", 1);
  universe.recorder.count(property::resources_returned, 1);
  if (universe.loop.stopped() || excess_in(least).empty()) return !universe.loop.stopped();

  universe.recorder.count("check.resources.restarts", 1);
  const LogletMembers before = open_loglet_members(fleet_);
  const std::size_t streams = count_wal_streams(fleet_);
  for (Host* node : fleet_.hosts()) node->crash(Death::process_crash);
  for (Host* node : fleet_.hosts()) {
    node->use_shards(node->shards());
    node->restart();
  }
  if (!comes_to_be(experiment_, rest_at_most, "liveness.at-rest",
                   [&] { return fleet_.unformed(); }))
    return false;
  if (shards_of(fleet_) != shards || count_wal_streams(fleet_) != streams) return true;
  raise_idle_levels();
  // The first leaders after a restart may choose among fewer nodes. Each member that their loglets
  // lack would hold one more of each type that the log and the WAL keep.
  const LogletMembers after = open_loglet_members(fleet_);
  const std::size_t lacking = before.all - std::min(before.all, after.all);
  for (auto& [type, level] : idle_)
    level += level > 0 && (type.starts_with("log.") || type.starts_with("wal.")) ? lacking : 0;
  // They may also be members, where the earlier leaders were not.
  idle_["log.remote_writers"] = before.remote;
  return comes_to_be(experiment_, Duration(), "resources-remain", [&] { return excess_in(least); });
}

// Gossip and heartbeats come and go, so a level is the median of a few samples.
void Resources::raise_idle_levels() {
  std::map<std::string, std::vector<std::uint64_t>> samples;
  for (std::size_t i = 0; i < idle_samples; ++i) {
    run_for(sample_gap);
    for (const auto& [type, amount] : sample()) samples[type].push_back(amount);
  }
  for (auto& [type, amounts] : samples) {
    amounts.resize(idle_samples);
    std::ranges::sort(amounts);
    idle_[type] = std::max(idle_[type], amounts[idle_samples / 2]);
  }
}

std::string Resources::excess_in(const ResourceLedger& held) const {
  std::string text;
  for (const auto& [type, amount] : held) {
    const std::uint64_t level = idle_.contains(type) ? idle_.at(type) : 0;
    if (amount <= level) continue;
    text +=
        fmt::format("{}{}: {}, but {} when idle", text.empty() ? "" : "; ", type, amount, level);
  }
  return text;
}

ResourceLedger Resources::sample() const {
  ResourceLedger ledger;
  for (Host* node : fleet_.hosts()) add_to_ledger(ledger, *node);
  // RocksDB is opened with a node's first replica, and its handles are its own.
  std::erase_if(ledger, [](const auto& entry) {
    return stores_data(entry.first) || entry.first.starts_with("open file tables/");
  });
  return ledger;
}

void Resources::run_for(Nanos span) {
  Universe& universe = experiment_.universe();
  (void)universe.run_until(universe.loop.now() + span, [] { return false; });
}

// The data of a replica that has moved away stays until space is low, in case it comes back.
std::string surplus_files(Host& node) {
  std::set<std::string> kept, of_replicas;
  std::uint64_t streams = 0;
  for (const ShardView& shard : shards_on(node)) {
    if (!shard.replicas()) return "";
    for (const auto& [stream, wal] : shard.wals()) {
      ++streams;
      if (wal->disk_bytes() > idle_segments_max * shard.options().segment_bytes +
                                  bytes_per_live_byte_max * wal->live_bytes()) {
        return fmt::format("{} keeps {} bytes of log files for {} bytes of records", node.name(),
                           wal->disk_bytes(), wal->live_bytes());
      }
    }
    for (const auto& [partition, replica] : shard.replicas()->all()) {
      if (replica->snapshots() == nullptr) continue;
      of_replicas.insert(fmt::format("snapshots/{}/", partition.raw()));
      for (const tables::SnapshotManifest& snapshot : replica->snapshots()->kept())
        kept.insert(replica->snapshots()->folder_of(snapshot) + "/");
    }
  }
  ResourceLedger held;
  add_to_ledger(held, node);
  if (held.contains("fiber backup.snapshot")) of_replicas.clear();  // It may read an older one.
  std::map<std::string, std::uint64_t> counts;
  for (const DiskStore::ListedFile& file : node.disk().all_files()) {
    const auto is_in = [&file](const std::string& folder) { return file.path.starts_with(folder); };
    if (std::ranges::any_of(of_replicas, is_in) && std::ranges::none_of(kept, is_in))
      return fmt::format("{} keeps {}", node.name(), file.path);
    if (!file.path.starts_with("snapshots/")) ++counts[kind_of_file(file.path)];
  }
  for (const auto& [kind, count] : counts) {
    if (!stores_data(kind) && count > files_of_a_kind_per_stream_max * streams)
      return fmt::format("{} keeps {} files {}", node.name(), count, kind);
  }
  return "";
}

}  // namespace perdure::sim
