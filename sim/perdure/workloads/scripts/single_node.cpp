#include "sim/perdure/workloads/scripts/single_node.h"

#include <algorithm>
#include <optional>

#include "sim/framework/disk/disk_store.h"
#include "sim/perdure/check/history_export.h"
#include "sim/perdure/check/replicas.h"
#include "sim/perdure/check/trims.h"
#include "sim/perdure/cluster/node_guest.h"
#include "sim/perdure/cluster/restart_settings.h"
#include "sim/perdure/cluster/serving.h"

namespace perdure::sim {
namespace {

using std::chrono::seconds;

constexpr Duration heal_at_most = seconds(180);

// Where a crash is worth more than at any other moment.
const std::vector<std::string> crash_marks = {
    "wal.segment.begun",        "wal.segment.retired",        "wal.opened",
    "tables.snapshot.taken",    "node.checkpoint.started",    "node.checkpoint.done",
    "log.chains.extended",      "processor.leader.announced", "node.shard.opened",
    "processor.outbox.delayed", "invoker.attempt.failed"};

// docs/user/recovery.md says that a single server writes each of these again.
void lose_dispensable_files(DiskStore& disk, Dice dice) {
  for (const char* name : {"life.0", "life.1", "nodes", "nodes.copy", "write-marks"}) {
    if (dice.below(4) != 0) (void)disk.remove(name);
  }
}

}  // namespace

Verdict single_node(const Config& config) {
  // These outlive the fibers that know them.
  bool registered = false;
  std::optional<Experiment> experiment(std::in_place, config);
  const auto report = [&](Finding finding) { experiment->report(std::move(finding)); };
  History history(report);
  Journals journals(report);
  journals.set_clock([&experiment] { return experiment->universe().loop.now(); });
  Epochs epochs(report);
  Universe& universe = experiment->universe();
  epochs.attach(universe.recorder);
  Replicas replicas(universe, report);
  const Trims trims(universe, report, 1);
  Timeline timeline(universe, replicas);
  journals.forward_to(timeline);
  LeaderRules leaders(universe, timeline);
  experiment->explore_races(Trigger::Where::any_server);

  const auto shards = static_cast<std::uint32_t>(
      experiment->setting("cluster.shards", 1 + experiment->dice("node.shards").below(3)));
  const Duration heal = experiment->setting_ms("time.heal_ms", heal_at_most);
  const bool changes = draw_restarts_change_settings(*experiment);
  Host& node = universe.add_host(
      {.name = "n1", .shards = std::max(shards, changes ? restart_shards_max : 1)});
  node.use_shards(shards);
  node::Options options = draw_node_options(*experiment);
  options.witness = &replicas.witness(node);
  const bool loses_files =
      experiment->extra("limit.lose_small_files",
                        experiment->dice("node.small_files").below(3) == 0) != 0;
  node.start([&universe, &node, options, changes, loses_files](std::span<const io::World> worlds) {
    if (loses_files)
      lose_dispensable_files(node.disk(), universe.dice("node.lost_files", node.crashes()));
    node::Options this_time = options;
    if (changes) change_settings(universe, node, this_time);
    // Never smaller, or a record that was accepted might not fit any more.
    if (changes && node.incarnation() > 2) this_time.segment_bytes *= 2;
    return node_guest(node, this_time)(worlds);
  });
  keep_looking_inside(universe, node, &leaders);
  add_handlers(*experiment, journals, {"n1"}, registered);

  Verdict verdict;
  if (experiment->heal(seconds(60), [&] { return registered; })) {
    Workload workload(*experiment, draw_workload(*experiment), history, journals);
    Tour tour(*experiment, tour_options(*experiment), history, journals);
    RaceWorkload races(*experiment, timeline, {"n1"});
    let_tables_rot(*experiment, {&node});
    workload.start();
    tour.start();
    races.start();
    const faults::Victims victims = {
        .nodes = {"n1"}, .helpers = {"handlers", "client1"}, .marks = crash_marks};
    const bool survived = experiment->chaos(victims, chaos_of_servers(*experiment));
    races.stop();
    if (survived && experiment->heal(heal, [&] {
          return workload.finished() && tour.finished() && races.finished();
        })) {
      judge_the_end(*experiment, {&node}, heal, history, workload, tour, &timeline, &races);
    }
    if (config.history) *config.history = json_lines(history.operations(), history.final_reads());
    verdict = experiment->verdict();
    experiment.reset();  // before the workload that its fibers know
  } else {
    verdict = experiment->verdict();
  }
  // A check that never looked proves nothing.
  verdict.marks["check.replicas.compared"] = replicas.compared();
  verdict.marks["check.replicas.openings"] = replicas.openings();
  verdict.marks["check.trims.looked"] = trims.looked();
  return verdict;
}

}  // namespace perdure::sim
