#include "sim/cluster/harness.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "faults/catalogue.h"
#include "sim/check/replicas.h"
#include "sim/cluster/at_rest.h"
#include "sim/cluster/failover_probe.h"
#include "sim/cluster/fleet.h"
#include "sim/cluster/latent_corruption.h"
#include "sim/cluster/node_guest.h"
#include "sim/cluster/serving.h"
#include "sim/cluster/trims.h"
#include "sim/network/network.h"
#include "sim/workload/operator.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration form_at_most = seconds(60);
constexpr Duration rest_at_most = seconds(60);
constexpr Duration connected_at_most = seconds(10);
constexpr Duration unled_at_most = seconds(60);
constexpr Duration failover_at_most = seconds(9);  // less than the timeout of one submission
constexpr Duration look_again = milliseconds(100);

// Where a crash is worth more than at any other moment.
const std::vector<std::string> crash_marks = {"node.joined",
                                              "node.shard.opened",
                                              "raft.leads",
                                              "raft.installed",
                                              "node.plan.changed",
                                              "processor.leader.announced",
                                              "log.chains.extended",
                                              "node.snapshot.fetched",
                                              "tables.snapshot.taken",
                                              "node.health",
                                              "node.replica.leads_no_longer",
                                              "node.checkpoint.done"};

// What one look shows is true when nothing is left to say; asked now and then, as it is dear.
bool comes_to_be(Experiment& experiment, Duration within, std::string_view check,
                 const std::function<std::string()>& still_wrong) {
  Universe& universe = experiment.universe();
  const Nanos latest = universe.loop.now() + nanos(within);
  std::string wrong = still_wrong();
  while (!wrong.empty() && !universe.loop.stopped()) {
    if (universe.loop.now() >= latest) {
      experiment.report({.check = std::string(check), .subject = "cluster", .detail = wrong});
      break;
    }
    (void)universe.run_until(universe.loop.now() + nanos(look_again), [] { return false; });
    wrong = still_wrong();
  }
  return wrong.empty() && !universe.loop.stopped();
}

bool comes_to_rest(Experiment& experiment, const Fleet& fleet) {
  return comes_to_be(experiment, rest_at_most, "liveness.at-rest",
                     [&fleet] { return fleet.unrest(); });
}

// What a cut has held back comes when the cut would have ended, and all later frames of that
// connection behind it: so long two nodes that are well may not hear each other.
void connect_anew(Universe& universe, const Fleet& fleet) {
  universe.network().reset_connections_among(fleet.hosts());
  (void)universe.run_until(universe.loop.now() + nanos(connected_at_most), [] { return false; });
}

// One that leads goes, and does not come back before others lead: the healing of the world would
// hide that nobody took over.
bool goes_on_without_one(Experiment& experiment, const Fleet& fleet, Duration probe_within) {
  if (fleet.leaders_to_spare().empty()) return true;
  connect_anew(experiment.universe(), fleet);
  if (!comes_to_rest(experiment, fleet)) return false;
  const std::vector<Host*> spare = fleet.leaders_to_spare();
  if (spare.empty()) return true;
  Dice dice = experiment.dice("cluster.failover");
  Host& away = *spare[dice.below(spare.size())];
  experiment.universe().recorder.count("check.failovers", 1);
  const Death death = dice.below(2) == 0 ? Death::power_loss : Death::process_crash;
  Universe& universe = experiment.universe();
  std::shared_ptr<const std::uint32_t> waiting;
  if (probe_within > Duration()) {
    std::vector<std::string> others = fleet.names();
    std::erase(others, away.name());
    waiting = start_failover_probe(universe, std::move(others), probe_within);
    (void)universe.run_until(universe.loop.now() + dice.below(5 * millisecond),
                             [] { return false; });
  }
  away.crash(death);
  const Nanos crashed_at = universe.loop.now();
  const bool led = comes_to_be(experiment, unled_at_most, "liveness.failover", [&] {
    return waiting && *waiting > 0 ? "requests are still waiting" : fleet.unled();
  });
  universe.recorder.count("check.failover_ms", (universe.loop.now() - crashed_at) / millisecond);
  away.restart_after(0);
  return led && comes_to_rest(experiment, fleet);
}

// Half of the time the node restarts first, so that it has no log records in memory.
bool repairs_latent_corruption(Experiment& experiment, const Fleet& fleet, LatentCorruption& check,
                               Replicas& replicas) {
  Dice dice = experiment.dice("cluster.latent_corruption");
  Host& host = *fleet.hosts()[dice.below(fleet.hosts().size())];
  if (dice.below(2) == 0) {
    host.crash(Death::process_crash);
    host.restart_after(0);
    if (!comes_to_rest(experiment, fleet)) return false;
  }
  replicas.set_corrupted(&host);
  const bool repaired = check.is_repaired(host, fleet.hosts()) && comes_to_rest(experiment, fleet);
  replicas.set_corrupted(nullptr);
  return repaired;
}

// In half of the seeds, and where a scenario asks for it.  The others have what would be one loss
// too many beside a disk: tables that rot, chaos before the cluster has formed.
bool may_lose_disks(Experiment& experiment, const Plan& plan) {
  const auto loses_data = [](faults::Kind kind) { return faults::entry(kind).loses_data; };
  const bool asked = std::ranges::any_of(plan.rules.always, loses_data) ||
                     (plan.rules.only && std::ranges::any_of(*plan.rules.only, loses_data)) ||
                     std::ranges::any_of(plan.misfortunes, [&](const faults::Misfortune& each) {
                       return loses_data(kind_of(each.fault));
                     });
  const bool drawn = experiment.swarm().has(faults::Kind::wipe_disk);
  return experiment.setting("limit.disks_go", asked || drawn) != 0;
}

// What the cluster survives, and no more: of each record all copies but one, and of the
// metadata group a minority.
void set_budget(Experiment& experiment, const Fleet& fleet, const FleetShape& shape) {
  const std::uint32_t disks = std::min(shape.copies - 1, (shape.voters() - 1) / 2);
  if (disks == 0) return;
  experiment.budget().add_set("cluster", {fleet.names().begin(), fleet.names().end()}, disks);
}

// Between events.  False if the run may not lose another disk.
bool lose_a_disk(Experiment& experiment, const Fleet& fleet) {
  Host& host = *fleet.hosts()[experiment.dice("cluster.lost_disk").below(fleet.hosts().size())];
  if (!experiment.budget().spend(faults::WipeDisk{.host = host.name()})) return false;
  experiment.universe().recorder.count("check.disks_lost", 1);
  host.crash(Death::power_loss);
  host.wipe();
  host.restart_after(nanos(look_again));
  return true;
}

// In an idle cluster, where no trim hides that the lost records are not copied again.
bool restores_copies(Experiment& experiment, const Fleet& fleet) {
  if (!lose_a_disk(experiment, fleet)) return true;
  return comes_to_rest(experiment, fleet) &&
         comes_to_be(experiment, rest_at_most, "work-remains",
                     [&fleet] { return missing_copies(fleet.hosts()); });
}

}  // namespace

Verdict run_on_cluster(const Config& config, ClusterWorkload& workload) {
  std::optional<LatentCorruption> corruption;  // It outlives the fibers that use it.
  std::optional<Experiment> experiment(std::in_place, config);
  corruption.emplace(*experiment);
  const auto report = [&](Finding finding) { experiment->report(std::move(finding)); };
  Epochs epochs(report);
  Universe& universe = experiment->universe();
  epochs.attach(universe.recorder);
  const FleetShape shape = draw_fleet(*experiment);
  Replicas replicas(universe, report, shape.copies);
  const Trims trims(universe, report, shape.copies);
  Timeline timeline(universe, replicas);
  LeaderRules leaders(universe, timeline);
  experiment->explore_races(Trigger::Where::cluster);
  const Duration probe_within = milliseconds(
      experiment->extra("limit.failover_within_ms", failover_at_most / milliseconds(1)));
  const Duration heal = experiment->setting_ms("time.heal_ms", workload.heal_timeout());
  RaftGroup group(report);  // the metadata
  node::Options options = draw_node_options(*experiment);
  workload.configure(*experiment, shape, options);
  const Fleet fleet(*experiment, shape, options, replicas, group);
  for (Host* host : fleet.hosts()) keep_looking_inside(universe, *host, &leaders);
  const bool disks_go = may_lose_disks(*experiment, config.plan);
  if (disks_go) set_budget(*experiment, fleet, shape);
  workload.deploy({*experiment, shape, fleet, replicas, timeline, heal});
  // A disk that is lost before the others know what was on it is lost for good.
  const bool forms_first =
      experiment->setting("limit.forms_first",
                          experiment->dice("cluster.forms_first").below(3) != 0 || disks_go) != 0;

  // The swarm alone seldom wipes a disk.  One may go during the faults, or else after them.
  Dice loss = experiment->dice("cluster.loss");
  const Duration loses_disk_at = milliseconds(experiment->extra(
      "limit.lose_disk_at_ms", disks_go && loss.below(3) == 0 ? loss.between(1, 20'000) : 0));
  const bool loses_disk_at_rest = experiment->extra("limit.lose_disk_at_rest", disks_go) != 0;

  const bool operator_drawn =
      experiment->dice("cluster.operated").below(experiment->explores() ? 2 : 3) == 0;
  const bool operated = experiment->setting("limit.operated", operator_drawn) != 0 && forms_first;
  Operator foreman(*experiment,
                   {.nodes = fleet.names(), .copies = shape.copies, .zones = shape.zones});
  if (forms_first) experiment->have_fair_weather(true);
  if (experiment->heal(form_at_most, [&] { return workload.is_deployed(); }) &&
      (!forms_first || comes_to_be(*experiment, form_at_most, "liveness.forming",
                                   [&] { return fleet.unformed(); }))) {
    experiment->have_fair_weather(false);
    // Beside a disk that is lost this would be one loss too many.
    const bool no_disk_goes = !operated && config.plan.misfortunes.empty() && !disks_go;
    let_tables_rot(*experiment, fleet.hosts(), no_disk_goes);
    // Other damage to a disk may be beyond repair, and would then block that of the log.
    const bool may_corrupt =
        options.scrub_every > Duration::zero() && shape.copies > 1 && !operated && !disks_go;
    const bool corrupts = experiment->setting("limit.latent_corruption", may_corrupt) != 0;
    workload.start();
    if (operated) foreman.start();
    if (loses_disk_at > Duration()) {
      universe.loop.after(nanos(loses_disk_at), Life(), Kind::nemesis, 0,
                          [&] { lose_a_disk(*experiment, fleet); });
    }
    const faults::Victims victims = {
        .nodes = fleet.names(), .helpers = workload.helpers(), .marks = crash_marks};
    const bool survived = experiment->chaos(victims, chaos_of_servers(*experiment));
    foreman.finish();
    if (survived) workload.stop();
    if (survived &&
        experiment->heal(heal, [&] { return foreman.finished() && workload.is_finished(); }) &&
        comes_to_rest(*experiment, fleet) &&
        goes_on_without_one(*experiment, fleet, probe_within) &&
        (!loses_disk_at_rest || restores_copies(*experiment, fleet)) &&
        (!corrupts || repairs_latent_corruption(*experiment, fleet, *corruption, replicas))) {
      corruption->stop_watching();
      workload.check_end();
    }
  }
  Verdict verdict = experiment->verdict();
  experiment.reset();  // before the checkers, which its fibers use
  verdict.drawn += fmt::format("; {} nodes, replication {}, {} elections, {} leader changes",
                               shape.nodes, shape.copies, group.elections(), epochs.moves());
  // A check that never looked proves nothing.
  verdict.marks["check.replicas.compared"] = replicas.compared();
  verdict.marks["check.replicas.openings"] = replicas.openings();
  verdict.marks["check.trims.looked"] = trims.looked();
  verdict.marks["check.leaders.moved"] = epochs.moves();
  verdict.marks["check.raft.committed"] = group.committed();
  return verdict;
}

}  // namespace perdure::sim
