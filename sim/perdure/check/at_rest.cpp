#include "sim/perdure/check/at_rest.h"
#include "sim/perdure/cluster/shard_view.h"

#include <fmt/format.h>

#include <algorithm>

namespace perdure::sim {

namespace {

std::string held_by(const replica::Replica& replica, bool is_alone) {
  const std::string which = fmt::format("partition {} ", replica.id().raw());
  if (replica.partition() == nullptr) return which + "is not open; ";
  if (const std::size_t pending = replica.partition()->pending(); pending > 0) {
    return which + fmt::format("still has {} records in flight; ", pending);
  }
  if (replica.use_partition()->store().bytes() > replica.use_partition()->store().active_bytes()) {
    return which + "still has the rows of a checkpoint or a scan in memory; ";
  }
  // Among several nodes the log may be kept for the tables of another.
  if (!is_alone || !replica.log() || replica.snapshots() == nullptr) return "";
  const auto& kept = replica.snapshots()->kept();
  if (kept.size() < 2) return "";
  // Should the newest be damaged, the one before and the log behind that give everything.
  const Lsn needless = kept[kept.size() - 2].applied, trimmed = replica.log()->trim_point();
  if (trimmed == needless) return "";
  return which + fmt::format("is trimmed to LSN {}, but its older snapshot is at LSN {}; ",
                             trimmed.raw(), needless.raw());
}

using Shards = std::vector<ShardView>;

std::string missing_copies_of(const log::Log& log, const Shards& shards) {
  for (Lsn lsn = log.trim_point().next(); lsn <= log.committed(); lsn = lsn.next()) {
    const std::optional<log::Spot> spot = log::spot_of(log.chain(), lsn);
    if (!spot) continue;
    const log::Loglet& loglet = log.chain().loglets[spot->loglet];
    std::uint32_t nodes = 0, copies = 0;
    bool trimmed = false;  // by an earlier leader; the chain may not say so yet
    for (const ShardView& shard : shards) {
      const auto wal = shard.wals().find(shard.layout().stream_of(log.partition()));
      const auto member =
          std::ranges::find(loglet.nodeset, shard.layout().node, &log::Member::node);
      if (wal == shard.wals().end() || member == loglet.nodeset.end()) continue;
      const std::optional<wal::LogletState> copy = wal->second->find(loglet.id);
      ++nodes;
      copies += wal->second->holds(loglet.id, spot->offset) ? 1 : 0;
      trimmed |= copy && copy->trim_point >= spot->offset;
    }
    const std::uint32_t wanted = std::min<std::uint32_t>(loglet.replication.copies, nodes);
    if (trimmed || copies >= wanted) continue;
    return fmt::format("LSN {} of partition {} has {} copies instead of {}", lsn.raw(),
                       log.partition().raw(), copies, wanted);
  }
  return "";
}

}  // namespace

std::string missing_copies(const std::vector<Host*>& hosts) {
  Shards shards;
  for (Host* const host : hosts) std::ranges::copy(shards_on(*host), std::back_inserter(shards));
  for (const ShardView& shard : shards) {
    if (!shard.replicas()) return "";  // held_at_rest() reports it
  }
  for (const ShardView& shard : shards) {
    for (const auto& [id, replica] : shard.replicas()->all()) {
      const std::shared_ptr<log::Log> log = replica->log();
      if (std::string missing = log ? missing_copies_of(*log, shards) : ""; !missing.empty()) {
        return missing;
      }
    }
  }
  return "";
}

std::string held_at_rest(Host& host) {
  std::string held;
  for (const ShardView& shard : shards_on(host)) {
    if (!shard.invoker() || !shard.replicas() || !shard.state()) return "the server is not running";
    // Who waits for what nobody will say is in flight for ever.
    const std::uint64_t bytes = shard.invoker()->bytes_held();
    if (shard.invoker()->in_flight() == 0 && bytes > 0) {
      held += fmt::format("the invoker holds {} bytes with no attempt running; ", bytes);
    }
    if (const std::size_t queued = shard.invoker()->queued(); queued > 0) {
      held += fmt::format("the invoker has {} invocations waiting for a slot; ", queued);
    }
    for (const auto& [id, replica] : shard.replicas()->all())
      held += held_by(*replica, shard.state()->is_alone());
  }
  return held.empty() ? held : host.name() + ": " + held;
}

}  // namespace perdure::sim
