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
#include "sim/perdure/cluster/checked_cluster.h"
#include "sim/perdure/cluster/disk_accidents.h"
#include "sim/perdure/cluster/disk_rotation.h"
#include "sim/perdure/cluster/drill.h"
#include "sim/perdure/cluster/faults_at_rest.h"
#include "sim/perdure/cluster/fleet.h"
#include "sim/perdure/cluster/full_cluster.h"
#include "sim/perdure/cluster/leader_pins.h"
#include "sim/perdure/cluster/memory_limits.h"
#include "sim/perdure/cluster/serving.h"
#include "sim/perdure/cluster/small_disks.h"
#include "sim/perdure/cluster/wrong_volumes.h"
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
// A disk's reserve grows with the segments, and a run with a lasting fault writes more than that.
constexpr std::uint64_t lasting_segment_bytes_max = 128 << 10;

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
  FleetShape shape = draw_fleet(experiment);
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
    for (const std::string_view mark : property::all) {
      if (has_fault_drill_) verdict.marks.try_emplace(std::string(mark), 0);
    }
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
    experiment.have_fair_weather(false);
    workload_.start();
    const faults::Victims victims = {
        .nodes = fleet().names(), .helpers = workload_.helpers(), .marks = feature_->crash_marks};
    if (!experiment.chaos(victims, feature_->lasts)) return;
    workload_.stop();
    if (!experiment.heal(heal_, [this] { return workload_.is_finished(); })) return;
    workload_.check_end();
    comes_to_rest(experiment, fleet());
  }

  void run_with_accidents() {
    draw_events();
    accidents_ =
        draw_accidents(*experiment_, original_.shape(),
                       {.has_lasting_fault = lasting_.has_value(),
                        .has_operator = operated_,
                        .may_lose_disks = disks_go_,
                        .has_backup = backup_.has_value(),
                        .restores = restores_,
                        .has_small_segments = options_.segment_bytes <= lasting_segment_bytes_max});
    if (accidents_.early_snapshot_at > Duration())
      take_snapshot_after(accidents_.early_snapshot_at);
    if (!forms()) return;
    if (forms_first_) true_time_of(original_);
    if (is_steady_ && workload_.ends_all_work()) resources_.emplace(*experiment_, fleet());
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
    if (!feature_) draw_lasting_settings();
    // Beside a lasting fault, the core must serve every request.
    if (!feature_ && !lasting_) memory_.emplace(experiment, options_);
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
    disks_go_ = !feature_ && may_lose_disks(experiment, plan_);
    if (!feature_) draw_wrong_volumes();
    original_.start(options_, [this](Host& host, node::Options& options) {
      if (backup_) backup_->configure_original(host, options);
      if (migration_) migration_->configure_original(options);
      if (memory_) memory_->configure(host, options);
      return !original_.is_abandoned();
    });
    if (!feature_) draw_speeds();
    if (disks_go_ && !lasting_) set_budget(experiment, fleet(), original_.shape());
    workload_.deploy(view_of(original_));
  }

  // The cluster may replace a node that starts empty, which is a lost disk beside any other.
  void draw_wrong_volumes() {
    Dice dice = experiment_->dice("cluster.empty_starts");
    std::uint64_t left = original_.shape().nodes;
    const auto count = [&](std::string_view limit, std::uint64_t drawn) {
      const std::uint64_t nodes = std::min(experiment_->extra(limit, drawn), left);
      left -= nodes;
      return nodes;
    };
    const bool is_drawn = dice.below(2) == 0 && !disks_go_ && !lasting_;
    const std::uint64_t all = is_drawn ? dice.between(1, left) : 0, old = dice.below(all + 1);
    wrong_volumes_.empty = count("limit.empty_starts", dice.below(3) == 0 ? all : all - old);
    wrong_volumes_.old = count("limit.old_starts", old);
    wrong_volumes_.spoiled =
        count("limit.spoiled_starts", dice.below(3) == 0 && disks_go_ && !lasting_);
    options_.rejoin = options_.rejoin || wrong_volumes_.empty > 0;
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

  // The sick node is the one loss that the cluster must survive. So no data is lost before that
  // node has recovered, and no operator freezes or drains the core.
  void draw_lasting_settings() {
    Experiment& experiment = *experiment_;
    Dice dice = experiment.dice("cluster.replace_after");
    const std::uint64_t soon_ms =
        experiment.extra("limit.replace_after_ms", dice.below(2) * dice.between(1000, 20'000));
    if (soon_ms > 0) options_.replace_after = milliseconds(soon_ms);
    lasting_ = draw_lasting_faults(experiment, original_.shape());
    if (!lasting_) return;
    options_.segment_bytes = experiment.setting(
        "limit.segment_bytes", std::min(options_.segment_bytes, lasting_segment_bytes_max));
  }

  void draw_events() {
    Experiment& experiment = *experiment_;
    probe_within_ = milliseconds(
        experiment.extra("limit.failover_within_ms", failover_at_most / milliseconds(1)));
    has_fault_drill_ = experiment.extra("limit.fault_drill", 1) != 0;
    // A disk that is lost before the others know what was on it is lost for good.
    const bool forms_first =
        experiment.dice("cluster.forms_first").below(3) != 0 || disks_go_ || lasting_;
    forms_first_ = experiment.setting("limit.forms_first", forms_first) != 0;

    // The swarm alone seldom wipes a disk.  One may go during the faults, or else after them.
    Dice loss = experiment.dice("cluster.loss");
    loses_disk_at_ = milliseconds(experiment.extra(
        "limit.lose_disk_at_ms",
        disks_go_ && !lasting_ && loss.below(3) == 0 ? loss.between(1, 20'000) : 0));
    loses_disk_at_rest_ = experiment.extra("limit.lose_disk_at_rest", disks_go_) != 0;

    const bool operated =
        experiment.dice("cluster.operated").below(experiment.explores() ? 2 : 3) == 0 && !lasting_;
    operated_ = experiment.setting("limit.operated", operated) != 0 && forms_first_;
    // In the other seeds, further faults and the last restart come while the nodes are still busy.
    const bool steady = experiment.dice("cluster.steady").below(2) == 0;
    is_steady_ = experiment.extra("limit.steady", steady) != 0 && forms_first_ && !operated_;
    operator_.emplace(experiment, OperatorOptions{.nodes = fleet().names(),
                                                  .copies = original_.shape().copies,
                                                  .zones = original_.shape().zones});
  }

  // The first one counts. A volume without a storage marker would be just an empty one.
  void take_snapshot_after(Duration delay) {
    universe_.loop.after(nanos(delay), Life(), Kind::nemesis, 0, [this] {
      Host& host = host_that_loses_data(*experiment_, fleet());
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
    // Beside a disk that is lost this would be one loss too many.
    const bool no_disk_goes = !operated_ && plan_.misfortunes.empty() && !disks_go_ && !lasting_ &&
                              wrong_volumes_.empty + wrong_volumes_.old == 0;
    let_tables_rot(experiment, fleet().hosts(), no_disk_goes);
    // Other damage to a disk may be beyond repair, and would then block that of the log.
    const bool may_corrupt = options_.scrub_every > Duration::zero() &&
                             original_.shape().copies > 1 && !operated_ && !disks_go_;
    corrupts_ = experiment.setting("limit.latent_corruption", may_corrupt) != 0;
    workload_.start();
    if (operated_) operator_->start();
    if (loses_disk_at_ > Duration()) {
      universe_.loop.after(nanos(loses_disk_at_), Life(), Kind::nemesis, 0,
                           [this] { lose_a_disk(*experiment_, fleet()); });
    }
    if (accidents_.snapshot_at > Duration()) take_snapshot_after(accidents_.snapshot_at);
    WrongVolumes wrong_volumes(experiment, original_, wrong_volumes_);
    small_disks_.emplace(experiment, std::span(fleet().hosts()).first(accidents_.small_disks),
                         options_.segment_bytes);
    const faults::Victims victims = {
        .nodes = fleet().names(), .helpers = workload_.helpers(), .marks = crash_marks};
    const Nanos sick_until = lasting_ ? check_liveness(experiment, fleet(), original_.shape(),
                                                       *lasting_, options_.replace_after)
                                      : 0;
    if (memory_) memory_->set_pressure(true);
    const bool survived = experiment.chaos(victims, chaos_of_servers(experiment)) &&
                          (!lasting_ || outlasts(sick_until));
    if (memory_) memory_->set_pressure(false);
    wrong_volumes.end();
    small_disks_->start_operator();
    operator_->finish();
    return survived;
  }

  bool outlasts(Nanos sick_until) {
    if (universe_.loop.now() < sick_until)
      (void)universe_.run_until(sick_until, [] { return false; });
    if (disks_go_) set_budget(*experiment_, fleet(), original_.shape());
    return !universe_.loop.stopped();
  }

  bool original_recovers() {
    Experiment& experiment = *experiment_;
    if (accidents_.drills_recovery) drill_.emplace(experiment, original_);
    workload_.stop();
    if (backup_) fleet().finish_upgrade();  // Backups wait for it.
    if (is_steady_) pins_.emplace(experiment, fleet().names());
    const auto is_finished = [this] {
      return operator_->finished() && workload_.is_finished() && (!drill_ || drill_->is_finished());
    };
    if (!experiment.heal(heal_, is_finished)) return false;
    small_disks_->enlarge_all();
    return (!is_steady_ || finishes_under_same_leaders()) && comes_to_rest(experiment, fleet()) &&
           (!backup_ || comes_to_be(experiment, rest_at_most, "liveness.backup",
                                    [this] { return backup_->unarchived(); })) &&
           (!accidents_.damages_bucket || repairs_bucket()) && survives_faults_at_rest(original_);
  }

  bool finishes_under_same_leaders() {
    Experiment& experiment = *experiment_;
    return comes_to_be(experiment, rest_at_most, "liveness.at-rest",
                       [this] { return fleet().unformed(); }) &&
           leaves_nothing_undone(experiment, fleet().hosts(), &original_.timeline()) &&
           (!resources_ || resources_->return_to_idle()) && pins_->release();
  }

  bool repairs_bucket() {
    backup_->damage_bucket(experiment_->dice("cluster.bucket_damage"));
    universe_.weather.bucket_list_lag = seconds(experiment_->dice("cluster.list_lag").below(11));
    const bool is_repaired =
        comes_to_be(*experiment_, heal_ + verification_pause_max, "backup-repaired",
                    [this] { return backup_->bucket().unrepaired(); });
    universe_.calm();
    return is_repaired;
  }

  bool survives_faults_at_rest(CheckedCluster& cluster) {
    Experiment& experiment = *experiment_;
    const Fleet& nodes = cluster.fleet();
    const bool has_snapshot = snapshot_ && &cluster == &original_;
    return goes_on_without_one(experiment, nodes, probe_within_) &&
           (!has_fault_drill_ ||
            passes_drill(experiment, nodes, cluster.shape(), true_time_of(cluster))) &&
           (!accidents_.fills_disk_at_rest || goes_on_beside_full_disk(experiment, nodes)) &&
           (!accidents_.fills_all_disks || recovers_by_purge(experiment, nodes)) &&
           (!accidents_.has_quota_at_rest || starts_under_quota(experiment, nodes)) &&
           (!has_snapshot || survives_old_files(experiment, cluster, *snapshot_)) &&
           (!loses_disk_at_rest_ || restores_copies(experiment, nodes)) &&
           (!accidents_.rotates_disks || survives_disk_rotation(experiment, nodes)) &&
           (!corrupts_ || repairs_latent_corruption(nodes, cluster.replicas()));
  }

  // Half of the time the node restarts first, so that it has no log records in memory.
  bool repairs_latent_corruption(const Fleet& nodes, Replicas& replicas) {
    Dice dice = experiment_->dice("cluster.latent_corruption");
    corrupted_ = nodes.hosts()[dice.below(nodes.hosts().size())];
    if (dice.below(2) == 0) {
      corrupted_->crash(Death::process_crash);
      corrupted_->restart_after(0);
      if (!comes_to_rest(*experiment_, nodes)) return false;
    }
    // The scrubber leaves the files of a replica alone once that has moved.
    if (!stops_moving_replicas(*experiment_, nodes)) return false;
    replicas.set_corrupted(corrupted_);
    const bool repaired =
        corruption_.is_repaired(*corrupted_, nodes.hosts()) && comes_to_rest(*experiment_, nodes);
    replicas.set_corrupted(nullptr);
    return repaired;
  }

  void lose_original() {
    small_disks_->enlarge_all();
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
    const bool is_live = accidents_.exports_live && migration_->uses_export();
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
  std::optional<SmallDisks> small_disks_;
  std::optional<Resources> resources_;
  std::optional<LeaderPins> pins_;
  std::optional<RecoveryDrill> drill_;
  Host* corrupted_ = nullptr;
  Duration heal_ = {}, probe_within_ = {}, loses_disk_at_ = {};
  bool restores_ = false, disks_go_ = false, forms_first_ = false, loses_disk_at_rest_ = false;
  bool operated_ = false, corrupts_ = false, is_steady_ = false, has_fault_drill_ = false;
  Accidents accidents_;
  WrongVolumes::Counts wrong_volumes_;
  std::optional<VolumeSnapshot> snapshot_;
  std::optional<LastingFaults> lasting_;
  std::map<const CheckedCluster*, TrueTime> true_times_;
};

}  // namespace

Verdict run_on_cluster(const Config& config, ClusterWorkload& workload) {
  return ClusterRun(config, workload).run();
}

}  // namespace perdure::sim
