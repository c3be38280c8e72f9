#include "sim/perdure/check/idle_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <string>

#include "sim/framework/disk/disk_store.h"
#include "sim/framework/tables/tables.h"
#include "sim/perdure/check/resources.h"
#include "sim/perdure/cluster/shard_view.h"

namespace perdure::sim {
namespace {

constexpr int trim_rounds_max = 120;
constexpr Nanos trim_round = 500 * millisecond;
constexpr int invocation_rounds_max = 20;
constexpr Nanos invocation_round = 600 * millisecond;

class IdleCluster {
 public:
  IdleCluster(const std::vector<Host*>& nodes, bool helps) : nodes_(nodes), helps_(helps) {}

  // Returns what is still wrong, if anything is.
  std::optional<Finding> poll() {
    shards_.clear();
    for (Host* node : nodes_) std::ranges::copy(shards_on(*node), std::back_inserter(shards_));
    std::optional<Finding> wrong;
    const auto note = [&wrong](const char* check, std::string detail) {
      if (!detail.empty())
        wrong = {.check = check, .subject = "cluster", .detail = std::move(detail)};
    };
    for (const ShardView& shard : shards_) {
      if (!shard.replicas()) continue;
      note("idle-health", unseen_by(shard));
      for (const auto& [id, replica] : shard.replicas()->all()) {
        if (helps_) replica->checkpoint_soon();
        if (replica->log()) note("log-freed", untrimmed(*replica->log()));
      }
    }
    for (Host* node : nodes_) note("files-remain", surplus_files(*node));
    return wrong;
  }

 private:
  std::string unseen_by(const ShardView& shard) const {
    for (const ShardView& other : shards_) {
      if (shard.state()->is_usable(other.layout().node)) continue;
      return fmt::format("{} does not see {} as alive", shard.options().node_name,
                         other.options().node_name);
    }
    return "";
  }

  std::string untrimmed(const log::Log& log) {
    const Lsn goal = goals_.emplace(log.partition(), log.committed()).first->second;
    const std::string record =
        fmt::format("LSN {} of partition {}", goal.raw(), log.partition().raw());
    if (log.trim_point() < goal) return record + " is not trimmed";
    const std::optional<log::Spot> spot = log::spot_of(log.chain(), goal);
    if (!spot) return "";
    for (const ShardView& shard : shards_) {
      for (const auto& [stream, wal] : shard.wals()) {
        if (!wal->holds(log.chain().loglets[spot->loglet].id, spot->offset)) continue;
        return fmt::format("{} is trimmed, but {} keeps it", record, shard.options().node_name);
      }
    }
    return "";
  }

  const std::vector<Host*>& nodes_;
  const bool helps_;
  std::vector<ShardView> shards_;
  std::map<PartitionId, Lsn> goals_;  // what was committed at the first poll
};

bool has_invocations(const std::vector<Host*>& nodes) {
  return std::ranges::any_of(nodes, [](Host* node) {
    return std::ranges::any_of(shards_on(*node), [](const ShardView& shard) {
      return shard.invoker() && shard.invoker()->backlog() > 0;
    });
  });
}

// The failover probe does not wait for its invocations, and their handler fails at random. A new
// leader may resume them one by one, with pauses.
void wait_for_invocations(Universe& universe, const std::vector<Host*>& nodes) {
  const auto attempts = [&universe] { return universe.recorder.hits("invoker.attempt.started"); };
  for (int round = 0; round < invocation_rounds_max; ++round) {
    const std::uint64_t before = attempts();
    (void)universe.run_until(universe.loop.now() + invocation_round, [] { return false; });
    if (attempts() == before && !has_invocations(nodes)) return;
  }
}

}  // namespace

Nanos longest_snapshot_upload(const std::vector<Host*>& nodes) {
  Nanos longest = 0;
  for (Host* node : nodes) {
    for (const ShardView& shard : shards_on(*node)) {
      const std::uint64_t limit = shard.options().backup.snapshot_bytes_per_second;
      if (limit == 0 || !shard.state()) continue;
      const std::uint64_t bytes = shard.state()->disk().report.largest_replica_kib << 10;
      longest = std::max(longest, 2 * bytes * shard.layout().shards / limit * second);
    }
  }
  return longest;
}

void check_idle_cluster(Experiment& experiment, const std::vector<Host*>& nodes,
                        const Host* corrupted, bool helps) {
  Universe& universe = experiment.universe();
  wait_for_invocations(universe, nodes);
  universe.recorder.observe([&universe, corrupted](const TraceEvent& event) {
    Host& host = universe.host(event.host);
    if (event.level < io::Level::warn || host.helper()) return;
    // The scrubber may still find what a fault has damaged.
    if (host.disk().damaged() || host.tables().rots > 0) return;
    // A power loss can bring back a corrupt snapshot that a repair had just deleted.
    if (&host == corrupted && event.name.starts_with("scrub.")) return;
    universe.loop.report(
        {.check = "idle-health",
         .subject = std::string(event.name),
         .detail = fmt::format("{} logged {} {}", event.host, event.name, show_fields(event))});
  });
  IdleCluster cluster(nodes, helps);
  // Unless they are asked for, two snapshots take two intervals.
  const Duration interval = shards_on(*nodes.front()).front().options().checkpoint_every;
  const Nanos extra = (helps ? 0 : 2 * nanos(interval)) + longest_snapshot_upload(nodes);
  const auto rounds_max = trim_rounds_max + extra / trim_round;
  for (std::uint64_t round = 0; !universe.loop.stopped(); ++round) {
    std::optional<Finding> wrong = cluster.poll();
    if (!wrong) return;
    if (round == rounds_max) return experiment.report(std::move(*wrong));
    (void)universe.run_until(universe.loop.now() + trim_round, [] { return false; });
  }
}

}  // namespace perdure::sim
