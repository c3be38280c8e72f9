#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>

#include "faults/catalogue.h"
#include "sim/framework/sweep/sweep.h"
#include "sim/perdure/check/obligations.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/workloads/procedures/procedures.h"
#include "sim/perdure/workloads/procedures/small_cluster.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Change = ClusterOperator::Change;

// docs/design/simulator.md gives the waits of correct code beside these bounds.
constexpr Duration serving_bound = milliseconds(2500);
constexpr Duration settling_bound = seconds(8);
constexpr Duration periodic_work_bound = seconds(12);
// A node that has just started gives the others 3 s to be heard before it takes them for dead.
constexpr Duration start_beside_dead_node = milliseconds(3500);
constexpr Duration broken_link_verdict = seconds(5);
constexpr Duration rejoining = seconds(7);  // under the name of a node that is still a member

constexpr Duration second_command_lasts = milliseconds(1500);
constexpr Nanos steady_time = 1200 * millisecond;  // in which a sweep learns what is routine

Config with_procedure_defaults(Config config, ClusterProcedure procedure) {
  Settings& settings = config.plan.settings;
  settings.try_emplace("limit.rocksdb", 0);  // It makes each branch several times as costly.
  if (procedure != ClusterProcedure::restore_point) return config;
  settings.insert({{"limit.archive_every_ms", 200},
                   {"limit.snapshot_every_ms", 1000},
                   {"limit.snapshot_bandwidth", 16 << 20},
                   {"limit.point_every_ms", 1000},
                   {"limit.cleanup_every_ms", 700}});
  return config;
}

class ClusterProcedureRun {
 public:
  ClusterProcedureRun(const Config& config, ClusterProcedure procedure)
      : procedure_(procedure),
        cluster_(with_procedure_defaults(config, procedure), faults::all_kinds()),
        sweep_(cluster_.experiment().sweep()),
        dice_(cluster_.experiment().dice("procedure")) {}

  Verdict run() {
    if (prepare()) {
      sweep_.begin(describe());
      begin();
      if (sweep_.run()) (void)cluster_.serves_after_blackout();
    }
    return cluster_.verdict();
  }

 private:
  using enum ClusterProcedure;

  const std::vector<std::string>& nodes() const { return cluster_.fleet().names(); }
  bool moves_replicas() const {
    return procedure_ == move_replica || procedure_ == remove_node || procedure_ == replace_node;
  }

  bool drains_dead_node() const { return procedure_ == replace_node && variant_ % 2 == 1; }

  bool prepare() {
    Experiment& experiment = cluster_.experiment();
    SmallCluster::Shape shape{.nodes_min = moves_replicas() ? 4U : 3U,
                              .has_backup = procedure_ == restore_point};
    if (procedure_ == trim || procedure_ == cold_start) shape.nodes_min = 1;
    if (procedure_ == trim) shape.checkpoint_every = seconds(1);
    variant_ = experiment.setting("limit.variant", dice_.below(12));
    if (procedure_ == replace_node && !drains_dead_node()) shape.replace_after = seconds(1);
    hits_metadata_leader_ = experiment.setting("limit.hits_metadata_leader", dice_.below(2)) != 0;
    const bool is_trimmed =
        experiment.setting("limit.trimmed", procedure_ != trim && dice_.below(4) != 0) != 0;
    const auto is_usable = [this](const Host& node) {
      return !sweep_.is_affected(node.name()) && !avoided_.contains(node.name());
    };
    if (!cluster_.form(shape, is_usable) || (is_trimmed && !cluster_.trims_every_log()))
      return false;
    // tolerates() decides which disks may be lost.
    experiment.budget().add_set("the cluster", {nodes().begin(), nodes().end()},
                                cluster_.shape().nodes);
    if (!experiment.begin_faults({.nodes = nodes(), .helpers = {}})) return false;
    Loop& loop = cluster_.universe().loop;
    loop.run(loop.now() + steady_time);
    // The first fault then meets records that only some of their nodes have.
    cluster_.clients().hurry();
    loop.run(loop.now() + dice_.log_between(300 * microsecond, 6 * millisecond));
    return !loop.stopped();
  }

  // It leads a partition, and if possible the metadata group, too, or not, as the seed says.
  std::string choose_victim() const {
    const cluster::ClusterState& state = *latest_cluster_state(cluster_.fleet().hosts());
    std::string victim;
    for (const cluster::PlanLine& line : state.plan().lines) {
      victim = state.nodes().find(line.leader.value())->name;
      Host& host = *cluster_.fleet().hosts()[cluster_.shape().index_of(victim)];
      if (shards_on(host).front().metadata_member()->leads() == hits_metadata_leader_) break;
    }
    return victim;
  }

  void begin() {
    victim_ = choose_victim();
    cluster_.universe().recorder.observe([this](const TraceEvent& event) {
      if (event.name == "wal.opened") has_restart_ = true;
    });
    if (procedure_ == remove_node) ++rejoins_;
    ClusterOperator& admin = cluster_.cluster_operator();
    constexpr Duration unlimited = std::chrono::hours(1);
    switch (procedure_) {
      case takeover:
        return sweep_.inject(std::array{death(victim_), outage(victim_), pause(victim_),
                                        isolation(victim_, nodes())}[variant_ % 4]);
      case handover:
        if (variant_ % 2 == 0) return sweep_.inject(sigterm(victim_));
        for (const std::string& node : nodes()) admin.move_leaders_to(node);
        return;
      case move_replica:
        return admin.begin(variant_ % 3 == 0 ? Change::raise_replication : Change::drain, victim_,
                           unlimited);
      case remove_node: return admin.begin(Change::remove, victim_, unlimited);
      case replace_node:
        sweep_.inject(death(victim_));
        if (drains_dead_node()) admin.begin(Change::drain, victim_, unlimited);
        return;
      case replace_disk: return sweep_.inject(lost_disk(victim_));
      case cold_start: return sweep_.inject(blackout());
      case trim:
      case restore_point: return;
    }
  }

  Procedure describe() {
    Procedure described{
        .nodes = nodes(),
        .goals = {},
        .tolerates = [this](const auto& permanent) { return tolerates(permanent); },
        .adjust_faults = [this](const IoStep& step, auto& all) { adjust_faults(step, all); },
        .on_fault = [this](const SecondFault& fault) { on_fault(fault); },
        // A planned change begins only after a moment, and backups run periodically.
        .lasts_min = procedure_ == restore_point ? milliseconds(1500) : milliseconds(300)};
    for (std::uint32_t partition = 0; partition < cluster_.partitions(); ++partition) {
      described.goals.push_back(
          {.check = "liveness.serving",
           .within = serving_bound,
           .missing = [this, partition](
                          Nanos since) { return cluster_.clients().missing(partition, since); },
           .allowance = [this] { return serving_allowance(); }});
    }
    const auto add_goal = [&](std::string check, Duration within,
                              std::function<std::string()> missing, bool waits_for_repair) {
      described.goals.push_back(
          {.check = std::move(check),
           .within = within,
           .missing = [missing = std::move(missing)](Nanos) { return missing(); },
           .waits_for_repair = waits_for_repair,
           .allowance = [this] { return settling_allowance(); }});
    };
    add_goal("liveness.settling", settling_bound, [this] { return cluster_.unsettled(); }, true);
    if (procedure_ == trim) {
      add_goal(
          "liveness.trim", periodic_work_bound,
          [this, lsns = cluster_.checked().replicas().last_applied()] {
            return cluster_.untrimmed(lsns);
          },
          true);
    }
    if (procedure_ == restore_point)
      add_goal(
          "liveness.backup", periodic_work_bound, [this] { return cluster_.backup().unarchived(); },
          false);
    if (procedure_ == replace_node)
      add_goal("liveness.replacement", periodic_work_bound, [this] { return unreplaced(); }, false);
    return described;
  }

  // A replica leaves only once enough others have its data, so another loss may prevent that.
  std::string unreplaced() const {
    const cluster::ClusterState* const state = latest_cluster_state(cluster_.fleet().hosts());
    if (state == nullptr || !sweep_.is_affected(victim_) || permanent_faults_ > 1) return "";
    for (const cluster::PlanLine& line : state->plan().lines) {
      for (const NodeId node : line.replicas) {
        if (state->nodes().find(node)->name != victim_) continue;
        return fmt::format("partition {} still has a replica on the dead node {}",
                           line.partition.raw(), victim_);
      }
    }
    return "";
  }

  bool tolerates(const std::vector<SecondFault>& permanent) const {
    std::vector<faults::Fault> lasting;
    std::set<std::string> lost;
    for (const SecondFault& fault : permanent) {
      if (fault.loses_disk) {
        lost.insert(fault.host());
      } else {
        lasting.push_back(fault.faults.front());
      }
    }
    // The records of a removed node are copied only afterwards.
    if (procedure_ == remove_node) lost.insert(victim_);
    return sim::tolerates(cluster_.shape(), lasting, lost);
  }

  static SecondFault sigterm(const std::string& node) {
    constexpr Duration restart_after = milliseconds(200);
    return {.name = "sigterm:" + node,
            .faults = {faults::Sigterm{
                .host = node, .patience = seconds(10), .restart_after = restart_after}},
            .lasts = restart_after};
  }

  Duration serving_allowance() const {
    Duration allowance = has_cut_ ? broken_link_verdict : Duration();
    if (permanent_faults_ == 0) return allowance;
    if (has_restart_) allowance += start_beside_dead_node;
    // Without a quorum, a stopping node waits in vain for its requests.
    return has_sigterm_ ? allowance + node::Options().drain : allowance;
  }

  Duration settling_allowance() const {
    // A sick node recovers only some seconds after its last symptom.
    return serving_allowance() + (has_cut_ ? broken_link_verdict : Duration()) +
           rejoining * rejoins_;
  }

  void adjust_faults(const IoStep& step, std::vector<SecondFault>& all) {
    ClusterOperator& admin = cluster_.cluster_operator();
    const auto change = [&admin](Change what, const std::string& node) {
      return [&admin, what, node] { admin.begin(what, node, second_command_lasts); };
    };
    if (const std::string& node = step.host->name(); !step.host->helper()) {
      all.push_back(sigterm(node));
      if (nodes().size() > 1) {
        all.push_back(
            {.name = "lead:" + node, .action = [&admin, node] { admin.move_leaders_to(node); }});
        all.push_back({.name = "drain:" + node,
                       .action = change(Change::drain, node),
                       .lasts = second_command_lasts});
        all.push_back({.name = "remove:" + node,
                       .action = change(Change::remove, node),
                       .lasts = second_command_lasts,
                       .loses_disk = true});
        all.push_back({.name = "raise_replication",
                       .action = change(Change::raise_replication, node),
                       .lasts = second_command_lasts});
      }
    }
    if (procedure_ != move_replica && procedure_ != remove_node) return;
    all.push_back({.name = "activate", .action = [&admin, this] { admin.activate(victim_); }});
    all.push_back({.name = "give_up", .action = [&admin, this] { admin.give_up(victim_); }});
  }

  void on_fault(const SecondFault& fault) {
    if (fault.is_lasting() || fault.loses_disk) ++permanent_faults_;
    if (fault.loses_disk) ++rejoins_;
    if (fault.kind() == "sigterm") has_sigterm_ = true;
    if (fault.kind() == "cut") {  // One of its ends will not be ready.
      has_cut_ = true;
      const auto& cut = std::get<faults::Cut>(fault.faults.front());
      for (const std::string& node : {cut.from, cut.to}) {
        avoided_.insert(node);
        cluster_.clients().disconnect(cluster_.universe().host(node));
      }
    }
    cluster_.clients().hurry();
  }

  const ClusterProcedure procedure_;
  SmallCluster cluster_;
  Sweep& sweep_;
  Dice dice_;
  std::uint64_t variant_ = 0, permanent_faults_ = 0;
  int rejoins_ = 0;
  bool hits_metadata_leader_ = false, has_restart_ = false, has_sigterm_ = false, has_cut_ = false;
  std::string victim_;
  std::set<std::string> avoided_;
};

}  // namespace

Verdict run_procedure(const Config& config, ClusterProcedure procedure) {
  return ClusterProcedureRun(config, procedure).run();
}

}  // namespace perdure::sim
