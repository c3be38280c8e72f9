#include "sim/perdure/cluster/harness.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>

#include "engine/wal/storage_marker.h"
#include "faults/catalogue.h"
#include "sim/framework/network/network.h"
#include "sim/perdure/check/final_checks.h"
#include "sim/perdure/check/idle_cluster.h"
#include "sim/perdure/check/latent_corruption.h"
#include "sim/perdure/check/liveness.h"
#include "sim/perdure/check/obligations.h"
#include "sim/perdure/check/properties.h"
#include "sim/perdure/check/replicas.h"
#include "sim/perdure/check/resources.h"
#include "sim/perdure/check/trims.h"
#include "sim/perdure/cluster/accidents.h"
#include "sim/perdure/cluster/backlog_drill.h"
#include "sim/perdure/cluster/checked_cluster.h"
#include "sim/perdure/cluster/disk_accidents.h"
#include "sim/perdure/cluster/drill.h"
#include "sim/perdure/cluster/erasure_drill.h"
#include "sim/perdure/cluster/faults_at_rest.h"
#include "sim/perdure/cluster/fleet.h"
#include "sim/perdure/cluster/injectors.h"
#include "sim/perdure/cluster/leader_pins.h"
#include "sim/perdure/cluster/memory_limits.h"
#include "sim/perdure/cluster/serving.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/workloads/backup/cluster_backup.h"
#include "sim/perdure/workloads/backup/migration.h"
#include "sim/perdure/workloads/backup/recovery_drill.h"
#include "sim/perdure/workloads/operator.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration form_at_most = seconds(60);
// A backup that is slow to read is verified less often: after up to 24 of the longest interval.
constexpr Duration verification_pause_max = 24 * seconds(20);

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

// In half of the seeds, and where a scenario asks for it. Only the others may have faults before
// the cluster has formed, when a disk has the only copy.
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
  experiment.budget().add_set("the cluster of " + fleet.names().front(),
                              {fleet.names().begin(), fleet.names().end()}, disks);
}

std::set<faults::Kind> excluded_faults(const std::optional<FeatureFaults>& feature) {
  if (!feature) return {};
  std::set<faults::Kind> kinds = feature->excluded;
  for (const faults::Entry& entry : faults::catalogue()) {
    if (entry.loses_data) kinds.insert(entry.kind);
  }
  return kinds;
}

FleetShape draw_cluster_shape(Experiment& experiment, const std::optional<FeatureFaults>& feature) {
  FleetShape shape = feature ? draw_fleet(experiment) : draw_any_fleet(experiment);
  if (feature && !feature->upgrades) shape.upgraded_in.clear();
  return shape;
}

class ClusterRun {
 public:
  ClusterRun(const Config& config, ClusterWorkload& workload)
      : plan_(config.plan),
        workload_(workload),
        feature_(workload.feature_faults()),
        experiment_(std::in_place, config, excluded_faults(feature_)),
        universe_(experiment_->universe()),
        corruption_(*experiment_),
        original_(*experiment_, draw_cluster_shape(*experiment_, feature_)),
        trims_(
            universe_, [this](Finding finding) { universe_.loop.report(std::move(finding)); },
            original_.shape().copies) {}

  Verdict run() {
    start_nodes();
    feature_ ? run_feature() : run_with_accidents();
    Verdict verdict = experiment_->verdict();
    experiment_.reset();  // before the checkers, which its fibers use
    verdict.drawn += fmt::format("; {} nodes, replication {}, {} elections, {} leader changes{}",
                                 original_.shape().nodes, original_.shape().copies,
                                 original_.metadata_group().elections(), original_.epochs().moves(),
                                 restored_ ? "; restored" : "");
    if (lasting_) verdict.drawn += "; " + show_all(lasting_->faults);
    if (has_fault_drill_) add_property_marks(verdict);
    if (has_fault_drill_ && workload_.ends_all_work())
      verdict.marks.try_emplace(std::string(property::resources_returned), 0);
    // A check that never looked proves nothing.
    verdict.marks["check.replicas.compared"] = original_.replicas().compared();
    verdict.marks["check.replicas.openings"] = original_.replicas().openings();
    verdict.marks["check.trims.looked"] = trims_.looked();
    verdict.marks["check.leaders.moved"] = original_.epochs().moves();
    verdict.marks["check.raft.committed"] = original_.metadata_group().committed();
    if (restored_) verdict.marks["check.restored.compared"] = restored_->replicas().compared();
    return verdict;
  }

 private:
  const Fleet& fleet() const { return original_.fleet(); }

  SimulatedCluster view_of(CheckedCluster& cluster) {
    return {*experiment_,       cluster.shape(),    cluster.fleet(),
            cluster.replicas(), cluster.timeline(), heal_};
  }

  // The first call starts the check.
  TrueTime& true_time_of(CheckedCluster& cluster) {
    return true_times_.try_emplace(&cluster, universe_, cluster.fleet().hosts(), cluster.replicas())
        .first->second;
  }

  void run_feature() {
    Experiment& experiment = *experiment_;
    forms_first_ = true;
    if (!forms()) return;
    true_time_of(original_);
    experiment.have_fair_weather(false);
    workload_.start();
    const faults::Victims victims = {
        .nodes = fleet().names(), .helpers = workload_.helpers(), .marks = feature_->crash_marks};
    if (!experiment.chaos(victims, feature_->lasts)) return;
    workload_.stop();
    if (!experiment.heal(heal_, [this] { return workload_.is_finished(); })) return;
    workload_.check_end();
    if (comes_to_rest(experiment, fleet())) passes_drawn_drill(original_);
  }

  bool passes_drawn_drill(CheckedCluster& cluster) {
    return !has_fault_drill_ ||
           sim::passes_drawn_drill(*experiment_, cluster, true_time_of(cluster));
  }

  void run_with_accidents() {
    draw_events();
    take_snapshot_after(snapshot_times_.after_first_start);
    if (!forms()) return;
    if (forms_first_) true_time_of(original_);
    if (forms_first_ && (is_steady_ || has_fault_drill_) && workload_.ends_all_work())
      resources_.emplace(*experiment_, fleet());
    if (survives_faults()) {
      const bool can_restore = restores_ && !backup_->latest_cut().empty();
      if (can_restore ? restored_cluster_recovers() : original_recovers()) {
        corruption_.stop_watching();
        workload_.check_end();
        const Fleet& last = restored_ ? restored_->fleet() : fleet();
        if (comes_to_rest(*experiment_, last))
          check_idle_cluster(*experiment_, last.hosts(), corrupted_, /*helps=*/!is_steady_);
      }
    }
  }

  void start_nodes() {
    Experiment& experiment = *experiment_;
    experiment.explore_races(feature_ ? Trigger::Where::cluster : Trigger::Where::backup);
    heal_ = experiment.setting_ms("time.heal_ms", workload_.heal_timeout());
    options_ = draw_node_options(experiment);
    options_.remove_stateless_after = seconds(1);  // All nodes have data, so none may be removed.
    has_fault_drill_ = has_drill(experiment);
    if (!feature_) draw_faults();
    if (!feature_) memory_.emplace(experiment, options_);
    workload_.configure(experiment, original_.shape(), options_);
    Dice dice = experiment.dice("cluster.backups");
    const bool needs_bucket =
        lasting_ &&
        obligations_under(lasting_->faults, original_.shape().names()).is_bucket_impaired;
    const bool draws_backups = dice.below(3) == 0;
    if (!feature_ && (experiment.extra("limit.backups", draws_backups) != 0 || needs_bucket)) {
      backup_.emplace(experiment);
      migration_.emplace(experiment, backup_->bucket());
      restores_ = workload_.can_move() && experiment.extra("limit.restore", dice.below(2)) != 0;
      trims_.count_bucket([this](PartitionId id) { return backup_->bucket().newest_snapshot(id); });
    }
    original_.start(options_, [this](Host& host, node::Options& options) {
      if (backup_) backup_->configure_original(host, options);
      if (migration_) migration_->configure_original(options);
      if (memory_) memory_->configure(host, options);
      return !original_.is_abandoned();
    });
    if (!feature_) draw_speeds();
    if (disks_go_) set_budget(experiment, fleet(), original_.shape());
    workload_.deploy(view_of(original_));
  }

  // The workloads' payloads are small, so these go far below the speeds of real machines.
  void draw_speeds() {
    Dice dice = experiment_->dice("cluster.speeds");
    const std::uint64_t is_limited = dice.below(2);
    const std::uint64_t kib_per_second = experiment_->extra(
        "limit.link_kib_per_second", is_limited * dice.log_between(1 << 10, 128 << 10));
    universe_.network().set_bandwidth(kib_per_second << 10);
    const Nanos cpu_per_byte =
        experiment_->extra("limit.cpu_ns_per_byte", is_limited * dice.log_between(1, 200));
    for (Host* host : fleet().hosts()) host->set_cpu_per_byte(cpu_per_byte);
  }

  void draw_faults() {
    Experiment& experiment = *experiment_;
    Dice dice = experiment.dice("cluster.replace_after");
    const std::uint64_t soon_ms =
        experiment.extra("limit.replace_after_ms", dice.below(2) * dice.between(1000, 20'000));
    if (soon_ms > 0) options_.replace_after = milliseconds(soon_ms);
    const Duration chaos = experiment.setting_ms("time.chaos_ms", chaos_of_servers(experiment));
    lasting_ = add_lasting_faults(experiment, original_.shape(), chaos);
    if (lasting_) {
      options_.segment_bytes = experiment.setting(
          "limit.segment_bytes", std::min(options_.segment_bytes, fillable_segment_bytes_max));
    }
    disks_go_ = may_lose_disks(experiment, plan_);
    snapshot_times_ = add_accidents(experiment, {.shape = original_.shape(),
                                                 .options = options_,
                                                 .chaos = lasting_ ? lasting_->alone_after : chaos,
                                                 .may_lose_disks = disks_go_});
    options_.rejoin = options_.rejoin || has_fault(faults::Kind::empty_volume);
    experiment.fault_hooks().injects_at_rest = true;
  }

  bool has_fault(faults::Kind kind) const {
    return experiment_->swarm().has(kind) ||
           std::ranges::any_of(experiment_->named_faults(), [kind](const faults::Misfortune& each) {
             return kind_of(each.fault) == kind;
           });
  }

  void draw_events() {
    Experiment& experiment = *experiment_;
    probe_within_ = milliseconds(
        experiment.extra("limit.failover_within_ms", failover_at_most / milliseconds(1)));
    // A disk that is lost before the others know what was on it is lost for good. Likewise, a
    // node that is still alone must follow its own clock.
    const bool forms_first = experiment.dice("cluster.forms_first").below(3) != 0 || disks_go_ ||
                             lasting_ || has_fault(faults::Kind::wrong_clock);
    forms_first_ = experiment.setting("limit.forms_first", forms_first) != 0;

    Dice end = experiment.dice("cluster.end");
    drills_recovery_ = experiment.extra("limit.recovery_drill", end.below(3) == 0) != 0;
    drills_backlog_ = has_backlog_drill(experiment, options_.budgets);
    exports_live_ = restores_ && experiment.extra("limit.migrate_live", end.below(3) != 0) != 0;
    damages_bucket_ = backup_ && experiment.extra("limit.damage_bucket", end.below(4) != 0) != 0;

    const bool operated =
        experiment.dice("cluster.operated").below(experiment.explores() && !lasting_ ? 2 : 3) == 0;
    operated_ = experiment.setting("limit.operated", operated) != 0 && forms_first_;
    if (lasting_) lasting_->follows_operator = operated_;
    // In the other seeds, further faults and the last restart come while the nodes are still busy.
    const bool steady = experiment.dice("cluster.steady").below(2) == 0;
    is_steady_ = experiment.extra("limit.steady", steady) != 0 && forms_first_ && !operated_;
    operator_.emplace(experiment, OperatorOptions{.nodes = fleet().names(),
                                                  .copies = original_.shape().copies,
                                                  .zones = original_.shape().zones,
                                                  .regions = original_.shape().regions});
  }

  // The first one counts. A volume without a storage marker would be just an empty one.
  void take_snapshot_after(Duration delay) {
    if (delay == Duration()) return;
    universe_.loop.after(nanos(delay), Life(), Kind::nemesis, 0, [this] {
      Host& host = *fleet().hosts()[index_that_loses_data(*experiment_, fleet().hosts().size())];
      if (!snapshot_ && host.disk().durable(wal::marker_path) != nullptr) snapshot_.emplace(host);
    });
  }

  bool forms() {
    if (forms_first_) experiment_->have_fair_weather(true);
    return experiment_->heal(form_at_most, [this] { return workload_.is_deployed(); }) &&
           (!forms_first_ || comes_to_be(*experiment_, form_at_most, "liveness.forming",
                                         [this] { return fleet().unformed(); }));
  }

  bool survives_faults() {
    Experiment& experiment = *experiment_;
    experiment.have_fair_weather(false);
    // Corrupt tables use up the budget, so they are rarer where other faults need it.
    const bool is_budget_free = !operated_ && plan_.misfortunes.empty() && !disks_go_ && !lasting_;
    const bool competes = experiment.explores() && experiment.dice("tables.compete").below(4) == 0;
    let_tables_rot(experiment, fleet().hosts(), is_budget_free || competes);
    experiment.budget().limit_wrong_clocks((original_.shape().nodes - 1) / 2);
    injectors_.emplace(experiment, original_, corruption_, options_.segment_bytes);
    workload_.start();
    if (operated_) operator_->start();
    take_snapshot_after(snapshot_times_.during_faults);
    const faults::Victims victims = {
        .nodes = fleet().names(), .helpers = workload_.helpers(), .marks = crash_marks};
    const Nanos begun = universe_.loop.now();
    if (lasting_) {
      check_liveness(experiment, fleet(), original_.shape(), *lasting_, options_.replace_after,
                     [this] { end_all_but_lasting_faults(); });
    }
    if (memory_) memory_->set_pressure(true);
    if (!experiment.chaos(victims, chaos_of_servers(experiment))) return false;
    const Nanos end = begun + (lasting_ ? nanos(end_of_liveness_check(*lasting_)) : 0);
    if (universe_.loop.now() < end) (void)universe_.run_until(end, [] { return false; });
    if (memory_) memory_->set_pressure(false);
    injectors_->end();
    injectors_->small_disks().start_operator();
    operator_->finish();
    experiment.budget().refund_ended_faults();
    return !universe_.loop.stopped();
  }

  void end_all_but_lasting_faults() {
    memory_.value().set_pressure(false);
    injectors_->end();
    injectors_->small_disks().enlarge_all();
    operator_->finish();
    const Obligations owed = obligations_under(lasting_->faults, fleet().names());
    for (const std::string& node : fleet().names()) {
      if (!owed.owes_progress(node)) operator_->avoid(node);
    }
    experiment_->end_faults();
  }

  bool original_recovers() {
    Experiment& experiment = *experiment_;
    if (drills_recovery_) drill_.emplace(experiment, original_);
    workload_.stop();
    if (backup_) fleet().finish_upgrade();  // Backups wait for it.
    if (is_steady_) pins_.emplace(experiment, fleet().names());
    const auto is_finished = [this] {
      return operator_->finished() && workload_.is_finished() && (!drill_ || drill_->is_finished());
    };
    if (!experiment.heal(heal_, is_finished)) return false;
    injectors_->small_disks().enlarge_all();
    return (!is_steady_ || finishes_under_same_leaders()) && comes_to_rest(experiment, fleet()) &&
           (!backup_ || comes_to_be(experiment, rest_at_most, "liveness.backup",
                                    [this] { return backup_->unarchived(); })) &&
           (!damages_bucket_ || repairs_bucket()) && survives_faults_at_rest(original_) &&
           (is_steady_ || !resources_ || resources_->return_to_idle());
  }

  bool finishes_under_same_leaders() {
    Experiment& experiment = *experiment_;
    return comes_to_be(experiment, rest_at_most, "liveness.at-rest",
                       [this] { return fleet().unformed(); }) &&
           leaves_nothing_undone(experiment, fleet().hosts(), &original_.timeline()) &&
           (!resources_ || resources_->return_to_idle()) && pins_->release();
  }

  bool repairs_bucket() {
    const auto is_repaired = [this] {
      return comes_to_be(*experiment_, heal_ + verification_pause_max, "backup-repaired",
                         [this] { return backup_->bucket().unrepaired(); });
    };
    Dice dice = experiment_->dice("cluster.list_lag");
    universe_.weather.bucket_list_lag = seconds(dice.below(11));
    backup_->damage_bucket(experiment_->dice("cluster.bucket_damage"));
    if (!is_repaired()) return false;
    if (dice.below(2) == 0) backup_->lose_catalog_after_point(fleet().names().front());
    if (!is_repaired()) return false;
    universe_.calm();
    return true;
  }

  bool survives_faults_at_rest(CheckedCluster& cluster) {
    if (!goes_on_without_one(*experiment_, cluster.fleet(), probe_within_) ||
        !passes_drawn_drill(cluster) ||
        (drills_backlog_ && !isolates_backlog(*experiment_, cluster.fleet())) ||
        !erases_purged_input(*experiment_, cluster.fleet()))
      return false;
    FaultsAtRest checks(*experiment_, cluster, corruption_, true_time_of(cluster),
                        snapshot_ && &cluster == &original_ ? &*snapshot_ : nullptr);
    for (const faults::Misfortune& each : experiment_->named_faults()) {
      if (each.on_mark == faults::at_rest && !checks.survives(each)) return false;
    }
    corrupted_ = checks.corrupted();
    return true;
  }

  void lose_original() {
    injectors_->small_disks().enlarge_all();
    original_.abandon();
    trims_.stop();
    for (Host* host : fleet().hosts()) {
      if (host->up()) host->crash(Death::power_loss);
    }
    // Its last writes may still reach the bucket.
    (void)experiment_->heal(heal_, [] { return true; });
    (void)universe_.run_until(universe_.loop.now() + nanos(rest_at_most), [] { return false; });
  }

  bool exports_original() {
    if (!experiment_->heal(heal_, [this] { return operator_->finished(); })) return false;
    workload_.abandon();
    return migration_->export_live(*experiment_, fleet(), original_.replicas());
  }

  bool restored_cluster_recovers() {
    const bool is_live = exports_live_ && migration_->uses_export();
    if (is_live && !exports_original()) return false;
    lose_original();
    backup_->start_verifying();
    FleetShape shape = original_.shape();
    shape.prefix = "r";
    shape.upgraded_in.clear();
    CheckedCluster& restored = restored_.emplace(*experiment_, std::move(shape));
    trims_.follow_next_cluster();
    trims_.count_bucket([this](PartitionId id) {
      return migration_->is_enabled()
                 ? std::max(migration_->first_lsn(), backup_->newest_of_restored(id))
                 : backup_->kept_for_restored(id);
    });
    node::Options restoring;
    backup_->configure_restored(restoring);
    migration_->start(original_.replicas(), restored.replicas(), restoring.backup);
    restored.start(options_, [this](Host& /*host*/, node::Options& options) {
      backup_->configure_restored(options);
      migration_->configure(options);
      return true;
    });
    experiment_->budget().refund_disks();
    if (disks_go_) set_budget(*experiment_, restored.fleet(), restored.shape());
    workload_.move_to(view_of(restored));
    restored.replicas().inherit(original_.replicas(),
                                is_live ? migration_->cut() : backup_->latest_cut());
    if (!comes_to_be(*experiment_, form_at_most, "liveness.restore",
                     [&] { return restored.fleet().unformed(); }))
      return false;
    workload_.stop();
    return experiment_->heal(heal_, [this] { return workload_.is_finished(); }) &&
           comes_to_rest(*experiment_, restored.fleet()) && survives_faults_at_rest(restored);
  }

  const Plan& plan_;
  ClusterWorkload& workload_;
  const std::optional<FeatureFaults> feature_;
  std::optional<Experiment> experiment_;
  Universe& universe_;
  LatentCorruption corruption_;
  CheckedCluster original_;
  Trims trims_;
  node::Options options_;
  std::optional<ClusterBackup> backup_;
  std::optional<Migration> migration_;
  std::optional<CheckedCluster> restored_;
  std::optional<Operator> operator_;
  std::optional<MemoryLimits> memory_;
  std::optional<Injectors> injectors_;
  std::optional<Resources> resources_;
  std::optional<LeaderPins> pins_;
  std::optional<RecoveryDrill> drill_;
  Host* corrupted_ = nullptr;
  Duration heal_ = {}, probe_within_ = {};
  bool restores_ = false, disks_go_ = false, forms_first_ = false;
  bool operated_ = false, is_steady_ = false, has_fault_drill_ = false;
  bool drills_recovery_ = false, drills_backlog_ = false, exports_live_ = false,
       damages_bucket_ = false;
  SnapshotTimes snapshot_times_;
  std::optional<VolumeSnapshot> snapshot_;
  std::optional<LastingFaults> lasting_;
  std::map<const CheckedCluster*, TrueTime> true_times_;
};

}  // namespace

Verdict run_on_cluster(const Config& config, ClusterWorkload& workload) {
  return ClusterRun(config, workload).run();
}

}  // namespace perdure::sim
