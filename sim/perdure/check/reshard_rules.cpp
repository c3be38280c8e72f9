#include "sim/perdure/check/reshard_rules.h"

#include <fmt/format.h>

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "engine/wal/mark_loglet.h"
#include "engine/wal/storage_marker.h"
#include "sim/perdure/check/durable_copies.h"
#include "sim/perdure/cluster/shard_view.h"

namespace perdure::sim {
namespace {

std::optional<wal::StorageMarker> durable_marker(const DiskStore& disk) {
  const std::string* const text = disk.durable(wal::marker_path);
  if (text == nullptr) return std::nullopt;
  const Result<wal::StorageMarker> marker = wal::decode_marker(*text);
  return marker ? std::optional(*marker) : std::nullopt;
}

// What a server with these streams would find after a power loss. It looks for a partition's
// loglets in one stream only.
DurableCopies::Copies reachable_copies(const DiskStore& disk, std::uint64_t first,
                                       std::uint32_t count) {
  const cluster::Layout layout{.streams = count};
  DurableCopies::Copies reachable;
  for (std::uint32_t index = 0; index < count; ++index) {
    DurableCopies stream(wal::stream_folder(static_cast<std::uint32_t>(first + index)));
    stream.look(disk);
    for (const auto& [loglet, copy] : stream.copies()) {
      const PartitionId partition = log::partition_of(loglet);
      const std::uint32_t home = partition.raw() < UINT32_MAX ? layout.stream_of(partition) : 0;
      const bool is_own_mark =
          loglet == wal::mark_loglet(static_cast<std::uint32_t>(first + index));
      if (home == index || is_own_mark) reachable[loglet] = copy;
    }
  }
  return reachable;
}

// This and the following functions return an empty text if all is well.
std::string lost_in_copy(const DurableCopies::Copy& before, const DurableCopies::Copy& after) {
  if (before.sealed != after.sealed) return "another seal";
  if (before.trim_point != after.trim_point) return "another trim point";
  if (before.last != after.last) return "another last offset";
  for (Offset at = before.trim_point.next(); at <= before.last; at = at.next()) {
    if (before.holds(at) != after.holds(at)) return fmt::format("another record {}", at.raw());
  }
  return {};
}

std::string unsafe_commit(const DiskStore& disk, const TraceEvent& event) {
  const std::optional<wal::StorageMarker> marker = durable_marker(disk);
  if (!marker) return "replaces a storage marker that is not durable";
  const auto copies = reachable_copies(disk, event.number("first"),
                                       static_cast<std::uint32_t>(event.number("streams")));
  for (const auto& [id, before] : reachable_copies(disk, marker->first_stream, marker->streams)) {
    const auto after = copies.find(id);
    const std::string lost =
        after == copies.end() ? "no copy" : lost_in_copy(before, after->second);
    if (lost.empty()) continue;
    return fmt::format("commits new streams in which loglet {} durably has {}", id.raw(), lost);
  }
  return {};
}

std::string premature_commit(Universe& universe, Host& host) {
  const ShardView self = shards_on(host).front();
  for (const auto& other : universe.hosts()) {
    const auto shards = shards_on(*other);
    if (shards.empty() || shards.front().options().features >= wire::release_5) continue;
    const cluster::Layout& layout = shards.front().layout();
    const membership::NodeEntry* const entry = self.nodes_at_start().find(layout.node);
    const bool is_member = entry != nullptr && entry->state != membership::NodeState::gone;
    if (!is_member || layout.fingerprint != self.layout().fingerprint) continue;
    return fmt::format("commits new streams while {} runs an earlier release", other->name());
  }
  return {};
}

std::string unsafe_removal(const DiskStore& disk, std::uint64_t stream) {
  const std::optional<wal::StorageMarker> marker = durable_marker(disk);
  if (marker &&
      (stream < marker->first_stream || stream >= marker->first_stream + marker->streams)) {
    return {};
  }
  return fmt::format("removes stream {}, which it would need after a power loss", stream);
}

class ReshardRules {
 public:
  explicit ReshardRules(Universe& universe) : universe_(universe) {}

  void operator()(const TraceEvent& event) {
    if (!event.name.starts_with("reshard.") && event.name != "node.shard.opened") return;
    Host& host = universe_.host(event.host);
    if (host.disk().damaged()) return;
    const std::string wrong = violation(host, event);
    if (wrong.empty()) return;
    universe_.loop.report(
        {.check = "log-disk", .subject = "reshard", .detail = host.name() + " " + wrong});
  }

 private:
  std::string violation(Host& host, const TraceEvent& event) {
    if (event.name == "reshard.committing") {
      universe_.recorder.count("check.reshard.compared", 1);
      const std::string wrong = unsafe_commit(host.disk(), event);
      return wrong.empty() ? premature_commit(universe_, host) : wrong;
    }
    if (event.name == "reshard.committed" && !host.dying()) {
      const std::optional<wal::StorageMarker> marker = durable_marker(host.disk());
      if (!marker || marker->streams != event.number("shards"))
        return "reports a commit that a power loss would undo";
    }
    if (event.name == "reshard.stream.removing") {
      return unsafe_removal(host.disk(), event.number("stream"));
    }
    if (event.name == "reshard.skipped") {
      skipped_in_[host.name()] = host.incarnation();
      if (event.level == io::Level::error || event.text("why").contains("belongs in"))
        return "failed: " + std::string(event.text("why"));
    }
    if (event.name == "node.shard.opened" && event.number("streams") != host.shards() &&
        skipped_in_[host.name()] != host.incarnation()) {
      return fmt::format("runs {} shards on {} streams and gave no reason", host.shards(),
                         event.number("streams"));
    }
    return {};
  }

  Universe& universe_;
  std::map<std::string, std::uint64_t> skipped_in_;  // the latest incarnation, by host
};

}  // namespace

void check_resharding(Universe& universe) { universe.recorder.observe(ReshardRules(universe)); }

}  // namespace perdure::sim
