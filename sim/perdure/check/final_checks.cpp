#include "sim/perdure/check/final_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>

#include "engine/io/disk.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/tables/tables.h"
#include "sim/perdure/check/at_rest.h"
#include "sim/perdure/check/debt.h"
#include "sim/perdure/check/durable_snapshots.h"
#include "sim/perdure/cluster/node_guest.h"
#include "sim/perdure/cluster/shard_view.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration laid_down_at_most = seconds(90);  // by a checkpoint, all of it
constexpr Duration at_rest_at_most = seconds(60);
constexpr Duration look_again = milliseconds(200);

// Of one machine; empty when there is none.
std::string debt_on(Universe& universe, Host& node, std::uint64_t abandoned) {
  Debt debt(abandoned, node.clocks().wall(universe.loop.now()));
  for (const PartitionId partition : replicated_on(node)) {
    const std::string family = fmt::format("partition-{}", partition.raw());
    node.visit_rows(family,
                    [&](const std::string& key, const std::string&) { debt.see(family, key); });
  }
  const std::string text = debt.text();
  return text.empty() ? text : node.name() + ": " + text;
}

// True: within that time nobody had to say anything.  Looks now and then, as it is dear.
bool comes_to_nothing(Universe& universe, Duration within, std::string& left,
                      const std::function<std::string()>& look) {
  Nanos look_at = 0;
  return universe.run_until(universe.loop.now() + nanos(within), [&] {
    if (universe.loop.now() < look_at) return false;
    look_at = universe.loop.now() + nanos(look_again);
    left = look();
    return left.empty();
  });
}

// A bit of the newest snapshot of each partition that has an older one.
void damage_newest_snapshots(DiskStore& disk) {
  const auto partitions = disk.list("snapshots");
  if (!partitions) return;
  for (const std::string& partition : *partitions) {
    const std::string folder = "snapshots/" + partition;
    std::vector<std::string> whole;  // by what they have applied
    for (const std::string& name : disk.list(folder).value_or(std::vector<std::string>())) {
      const std::string path = fmt::format("{}/{}", folder, name);
      if (disk.durable(path + "/manifest")) whole.push_back(path);
    }
    std::ranges::sort(whole);
    if (whole.size() < 2) continue;
    const std::string rows = whole.back() + "/rows";
    const auto files = disk.list(rows);
    if (!files || files->empty()) continue;
    const auto file = disk.open(rows + "/" + files->front(), io::Open::existing);
    if (!file) continue;
    (void)disk.write(*file, 0, "rot");
    (void)disk.sync(*file, disk.write_number());
    disk.release(*file);
  }
}

// A leader does not know how far its predecessors have trimmed.
Lsn trim_point_on_disks(const log::Log& log, const std::vector<Host*>& nodes) {
  Lsn trimmed = log.trim_point();
  for (Host* node : nodes) {
    for (const ShardView& shard : shards_on(*node)) {
      for (const auto& [stream, wal] : shard.wals()) {
        for (const log::Loglet& loglet : log.chain().loglets) {
          const std::optional<wal::LogletState> copy = wal->find(loglet.id);
          if (copy && copy->trim_point > Offset(0))
            trimmed = std::max(trimmed, log::lsn_of(loglet, copy->trim_point));
        }
      }
    }
  }
  return trimmed;
}

// Only the leader that trimmed has the trimmed records in two snapshots. If its disk was lost, the
// newest snapshots of the others may be their last copies. One of those is then taken off the list.
void spare_last_copies(const std::vector<Host*>& nodes, std::vector<Host*>& to_damage) {
  std::map<PartitionId, Lsn> trim_points;
  for (Host* node : nodes) {
    for (const ShardView& shard : shards_on(*node)) {
      if (!shard.replicas()) continue;
      for (const auto& [id, replica] : shard.replicas()->all()) {
        if (replica->log()) trim_points[id] = trim_point_on_disks(*replica->log(), nodes);
      }
    }
  }
  for (const auto& [id, trimmed] : trim_points) {
    Host* holder = nullptr;
    bool has_safe_copy = false;
    for (Host* node : nodes) {
      if (std::ranges::count(replicated_on(*node), id) == 0) continue;
      const auto copies = std::ranges::count_if(durable_snapshots(node->disk(), id),
                                                [&](Lsn each) { return each >= trimmed; });
      has_safe_copy |= copies > std::ranges::count(to_damage, node);
      if (copies > 0) holder = node;
    }
    if (!has_safe_copy) std::erase(to_damage, holder);
  }
}

std::string on_all(const std::vector<Host*>& nodes, const std::function<std::string(Host&)>& each) {
  std::string text;
  for (Host* node : nodes) text += each(*node);
  return text;
}

}  // namespace

bool leaves_nothing_undone(Experiment& experiment, const std::vector<Host*>& nodes,
                           const Timeline* timeline) {
  Universe& universe = experiment.universe();
  std::string left;
  if (!comes_to_nothing(universe, at_rest_at_most, left,
                        [&] { return on_all(nodes, held_at_rest); })) {
    experiment.report({.check = "memory-remains", .subject = "node", .detail = left});
    return false;
  }
  // Before the restart, after which new leaders would make up for it.
  const auto undone = [&] {
    std::string text = missing_copies(nodes);
    if (!text.empty() || timeline == nullptr) return text;
    return timeline->overdue(nodes.front()->clocks().wall(universe.loop.now()));
  };
  if (!comes_to_nothing(universe, at_rest_at_most, left, undone)) {
    experiment.report({.check = "work-remains", .subject = "node", .detail = left});
    return false;
  }
  return true;
}

void restart_from_disks(Experiment& experiment, const std::vector<Host*>& nodes) {
  Dice rot = experiment.dice("tables.rot");
  std::vector<Host*> with_rotten_snapshots;
  // A damaged disk may be refused at this very start: then the others have the only copies.
  const bool may_rot =
      std::ranges::none_of(nodes, [](Host* node) { return node->disk().damaged(); });
  for (Host* node : nodes) {
    // RocksDB's snapshots share their files with its tables.
    const bool tables_rot = may_rot && rot.below(2) == 0;
    const bool snapshots_rot = tables_rot && node->rocks() == nullptr && rot.below(2) == 0;
    if (tables_rot) node->tables().rot();
    if (snapshots_rot) with_rotten_snapshots.push_back(node);
  }
  if (std::ranges::any_of(nodes, &Host::lost_data)) spare_last_copies(nodes, with_rotten_snapshots);
  for (Host* node : nodes) node->crash(Death::power_loss);
  for (Host* node : with_rotten_snapshots) damage_newest_snapshots(node->disk());
  for (Host* node : nodes) node->restart();
}

void check_for_leaked_rows(Experiment& experiment, const std::vector<Host*>& nodes,
                           std::uint64_t abandoned) {
  Universe& universe = experiment.universe();
  std::string left;
  const auto debt = [&] {
    return on_all(nodes, [&](Host& node) { return debt_on(universe, node, abandoned); });
  };
  // A restored cluster inherits rows that expire by the clocks of its original.
  Duration ahead = {};
  for (const auto& host : universe.hosts()) ahead = std::max(ahead, host->clocks().most_ahead());
  // What a stepped clock has stamped expires many minutes from now, which would be slow to wait
  // for.
  if (std::ranges::any_of(nodes, [](Host* node) { return node->clocks().stepped(); })) {
    for (const auto& host : universe.hosts()) host->clocks().step_wall(ahead);
    ahead = {};
  }
  // The tables show only what is checkpointed, and a scenario file may ask for few checkpoints.
  Duration checkpointed_within = laid_down_at_most;
  for (Host* node : nodes) {
    for (const ShardView& shard : shards_on(*node)) {
      checkpointed_within = std::max(checkpointed_within, 2 * shard.options().checkpoint_every);
    }
  }
  if (comes_to_nothing(universe, checkpointed_within + ahead, left, debt)) return;
  experiment.report({.check = "debt-remains", .subject = "tables", .detail = left});
}

}  // namespace perdure::sim
