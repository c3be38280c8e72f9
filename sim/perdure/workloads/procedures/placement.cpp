#include <chrono>
#include <set>

#include "faults/catalogue.h"
#include "sim/perdure/workloads/procedures/procedures.h"
#include "sim/perdure/workloads/procedures/small_cluster.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Change = ClusterOperator::Change;

// A removal already leaves some records with one copy less.
std::set<faults::Kind> faults_that_lose_data() {
  std::set<faults::Kind> kinds;
  for (const faults::Entry& entry : faults::catalogue()) {
    if (entry.loses_data) kinds.insert(entry.kind);
  }
  return kinds;
}

class PlacementRun {
 public:
  explicit PlacementRun(const Config& config)
      : cluster_(config, faults_that_lose_data()),
        dice_(cluster_.universe().dice("placement.commands")) {}

  Verdict run() {
    Experiment& experiment = cluster_.experiment();
    experiment.explore_races(Trigger::Where::cluster);
    Dice dice = experiment.dice("placement");
    const Duration heal = experiment.setting_ms("time.heal_ms", seconds(180));
    gap_ = experiment.setting_ms("limit.command_gap_ms", milliseconds(dice.log_between(500, 4000)));
    const SmallCluster::Shape shape{
        .nodes_min = 4,
        .checkpoint_every = milliseconds(dice.log_between(1000, 20'000)),
        .replace_after = milliseconds(dice.log_between(500, 10'000)),
        .request_timeout = seconds(3)};
    if (cluster_.form(shape, [](const Host&) { return true; }) && cluster_.trims_every_log() &&
        survives_faults()) {
      const Nanos healed = cluster_.universe().loop.now();
      const auto missing = [&] { return cluster_.unserved(healed) + cluster_.unsettled(); };
      if (cluster_.wait_until(heal, "liveness.settling", missing))
        (void)cluster_.serves_after_blackout();
    }
    return cluster_.verdict();
  }

 private:
  bool survives_faults() {
    Experiment& experiment = cluster_.experiment();
    cluster_.clients().set_think_time(seconds(1));
    experiment.have_fair_weather(false);
    command_later();
    const bool passed =
        experiment.chaos({.nodes = cluster_.fleet().names(), .helpers = {}}, seconds(30));
    is_over_ = true;
    experiment.end_faults();
    return passed;
  }

  void command_later() {
    const Nanos gap = dice_.between(millisecond, std::max(2 * nanos(gap_), millisecond));
    cluster_.universe().loop.after(gap, Life(), Kind::workload, 0, [this] {
      if (is_over_) return;
      command();
      command_later();
    });
  }

  void command() {
    const std::vector<std::string>& nodes = cluster_.fleet().names();
    const std::string& node = nodes[dice_.below(nodes.size())];
    const Duration timeout = milliseconds(dice_.log_between(300, 10'000));
    ClusterOperator& admin = cluster_.cluster_operator();
    switch (dice_.below(5)) {
      case 0: return admin.begin(Change::raise_replication, node, timeout);
      case 1: return admin.begin(Change::drain, node, timeout);
      case 2: return admin.begin(Change::remove, node, timeout);
      default: return admin.move_leaders_to(node);
    }
  }

  SmallCluster cluster_;
  Dice dice_;
  Duration gap_ = {};
  bool is_over_ = false;
};

}  // namespace

Verdict placement(const Config& config) { return PlacementRun(config).run(); }

}  // namespace perdure::sim
