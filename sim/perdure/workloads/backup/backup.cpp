#include "sim/perdure/workloads/backup/backup.h"
#include "engine/wire/time_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <optional>

#include "engine/io/disk.h"
#include "sim/framework/disk/disk_store.h"
#include "sim/framework/tables/tables.h"
#include "sim/framework/world/guests.h"
#include "sim/perdure/check/trims.h"
#include "sim/perdure/cluster/checked_cluster.h"
#include "sim/perdure/cluster/disk_accidents.h"
#include "sim/perdure/cluster/drill.h"
#include "sim/perdure/cluster/node_guest.h"
#include "sim/perdure/cluster/serving.h"
#include "sim/perdure/cluster/settling.h"
#include "sim/perdure/cluster/shard_view.h"
#include "sim/perdure/workloads/backup/cluster_backup.h"
#include "sim/perdure/workloads/backup/guarded_bucket.h"
#include "sim/perdure/workloads/backup/migration.h"
#include "sim/perdure/workloads/backup/transfers.h"
#include "sim/perdure/workloads/flow/flow_workload.h"
#include "sim/perdure/workloads/requests.h"
#include "sim/perdure/workloads/schedule_client.h"
#include "sim/perdure/workloads/scripts/topic_workload.h"

namespace perdure::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration backup_chaos = seconds(24);
constexpr Duration backup_heal = seconds(240);

// Where a crash is worth more than at any other moment.
const std::vector<std::string> backup_marks = {
    "backup.log.uploaded",      "backup.snapshot.uploaded",   "backup.point.created",
    "backup.restore.started",   "backup.restore.done",        "backup.restore.applied",
    "tables.snapshot.taken",    "processor.leader.announced", "node.snapshot.fetched",
    "migration.import.started", "migration.import.read",      "migration.import.done"};

FleetShape draw_shape(Experiment& experiment, const std::string& prefix, const char* nodes_setting,
                      const char* copies_setting) {
  Dice dice = experiment.dice("backup.shape." + prefix);
  FleetShape shape{.prefix = prefix};
  const std::uint64_t nodes = dice.below(2) == 0 ? 1 : dice.below(6) == 0 ? 5 : 3;
  shape.nodes = static_cast<std::uint32_t>(
      std::clamp<std::uint64_t>(experiment.setting(nodes_setting, nodes), 1, 9));
  const std::uint64_t copies =
      experiment.setting(copies_setting, dice.below(6) == 0 ? 1 : 2 + dice.below(2));
  shape.copies = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(copies, 1, shape.nodes));
  for (std::uint32_t i = 0; i < shape.nodes; ++i)
    shape.shards.push_back(static_cast<std::uint32_t>(1 + dice.below(2)));
  return shape;
}

// Either no local snapshot is left, or all of them are damaged.
void lose_local_snapshots(DiskStore& disk, bool damage) {
  if (!damage) {
    (void)disk.remove_folder("snapshots");
    return;
  }
  const auto list = [&disk](const std::string& folder) {
    std::vector<std::string> paths = disk.list(folder).value_or(std::vector<std::string>());
    for (std::string& path : paths) path.insert(0, folder + "/");
    return paths;
  };
  for (const std::string& partition : list("snapshots")) {
    for (const std::string& snapshot : list(partition)) {
      for (const std::string& path : list(snapshot + "/rows")) {
        const auto file = disk.open(path, io::Open::existing);
        if (!file) continue;
        (void)disk.write(*file, 0, "damaged");
        (void)disk.sync(*file, disk.write_number());
        disk.release(*file);
      }
    }
  }
}

bool is_caused_by_time(const wire::Command& command) {
  return std::holds_alternative<wire::Fire>(command.body) ||
         std::holds_alternative<wire::Purge>(command.body) ||
         std::holds_alternative<wire::ExpireState>(command.body) ||
         std::holds_alternative<wire::Dispatch>(command.body);
}

// A back-fill can take minutes, during which the cluster could not be exported.
bool is_back_fill(const wire::Command& command) {
  const auto* const seal = std::get_if<wire::SealIndex>(&command.body);
  return (seal != nullptr && (seal->is_filled || !seal->older.empty())) ||
         std::holds_alternative<wire::IndexScopedState>(command.body) ||
         std::holds_alternative<wire::IndexRows>(command.body);
}

// The nodes of the restored cluster choose the point. So the first tables that one of them opens
// decide where the model of that partition continues.
class RestoredWitness final : public processor::Witness {
 public:
  struct Shared {
    const Replicas& original;
    Replicas& restored;
    std::map<PartitionId, Lsn> cut = {};
    std::function<void(const wire::Record&)> on_record = {};
    bool is_migrated = false;  // Migration then prepares the model.
  };
  RestoredWitness(Shared& shared, Host& host) : shared_(shared), host_(host) {}

  void opened(const processor::Owner& owner, Lsn applied) override {
    if (!shared_.is_migrated && !host_.dying() && applied > Lsn(0) &&
        shared_.cut.emplace(owner.partition, applied).second) {
      shared_.restored.inherit(shared_.original, shared_.cut);
    }
    shared_.restored.witness(host_).opened(owner, applied);
  }
  void applied(const processor::Owner& owner, Lsn lsn, const wire::Record& record,
               const processor::RowsWritten& written) override {
    shared_.restored.witness(host_).applied(owner, lsn, record, written);
    shared_.on_record(record);
  }

 private:
  Shared& shared_;
  Host& host_;
};

class BackupRun {
 public:
  explicit BackupRun(const Config& config)
      : experiment_(std::in_place, config),
        universe_(experiment_->universe()),
        report_([this](Finding finding) { experiment_->report(std::move(finding)); }),
        // A restore takes journals back in time, so most checks of them end there.
        journals_([this](Finding finding) {
          const bool still_holds =
              finding.check == "journal-mismatch" || finding.check == "journal-twice";
          if (!restoring_ || still_holds) report_(std::move(finding));
        }),
        original_(*experiment_,
                  draw_shape(*experiment_, "n", "cluster.nodes", "cluster.replication"),
                  {.epochs = false}),
        restored_(
            *experiment_,
            draw_shape(*experiment_, "r", "limit.restored_nodes", "limit.restored_replication"),
            {.invocations = false, .epochs = false}),
        options_(draw_node_options(*experiment_)),
        trims_(universe_, report_, original_.shape().copies),
        bucket_(universe_, ledger_, report_),
        transfers_(*experiment_, ledger_, bucket_),
        schedules_(*experiment_) {
    Dice dice = experiment_->dice("backup.plan");
    const auto flag = [&](const char* name, std::uint64_t one_in) {
      return experiment_->setting(name, dice.below(one_in) == 0 ? 1 : 0) != 0;
    };
    options_.backup = draw_backup_options(*experiment_);
    restore_at_ = experiment_->setting_ms("limit.restore_at_ms", milliseconds(dice.below(16'000)));
    original_survives_ = flag("limit.original_survives", 4);
    restores_manual_point_ = flag("limit.restore_manual_point", 4);
    damages_snapshots_ = flag("limit.damage_bucket_snapshots", 4);
    starts_paused_ = flag("limit.start_paused", 4);
    loses_local_copies_ = flag("limit.lose_local_snapshots", 4);
    restores_at_rest_ = experiment_->extra("limit.restore_at_rest", 1) != 0;
    has_drill_ = has_drill(*experiment_) && restored_.shape().nodes > 1;
    // Two clusters in one consumer group would each get only some of its partitions.
    if (!original_survives_) topics_.enable_sometimes(*experiment_, options_);
    journals_.set_clock([this] { return universe_.loop.now(); });
  }

  Verdict run() {
    experiment_->explore_races(Trigger::Where::backup);
    start_fleets();
    watch_events();
    experiment_->have_fair_weather(true);
    if (experiment_->heal(seconds(60), [this] { return is_ready(); })) {
      experiment_->have_fair_weather(false);
      if (experiment_->extra("limit.old_copy", original_.shape().nodes == 1) != 0) {
        old_copy_.emplace(*original_.fleet().hosts().front());
        copied_at_ = bucket_.catalog(bucket_.original())->generation;
      }
      transfers_.start(original_.fleet().names());
      schedules_.start(original_.fleet().names());
      topics_.start(original_.replicas(), original_.fleet().names());
      flow_->start();
      universe_.loop.after(nanos(restore_at_), Life(), Kind::nemesis, 0,
                           [this] { begin_restore(); });
      faults::Victims victims{
          .nodes = original_.fleet().names(), .helpers = {"handlers"}, .marks = backup_marks};
      victims.nodes.insert(victims.nodes.end(), restored_.fleet().names().begin(),
                           restored_.fleet().names().end());
      if (experiment_->chaos(victims, backup_chaos)) finish();
    }
    Verdict verdict = experiment_->verdict();
    if (true_time_) add_property_marks(verdict);
    verdict.drawn += fmt::format("; {} nodes with replication {}, restored to {} with {}",
                                 original_.shape().nodes, original_.shape().copies,
                                 restored_.shape().nodes, restored_.shape().copies);
    experiment_.reset();  // before the checkers and the workload, which its fibers use
    return verdict;
  }

 private:
  void start_fleets() {
    original_.start(options_, [this](Host& host, node::Options& options) {
      options.witness = &ledger_.witness(host, *options.witness);
      options.backup.open = bucket_opener([](std::string_view) {});
      return !restoring_ || original_survives_;
    });
    restored_.start(options_, [this](Host& host, node::Options& options) {
      return prepare_restored(host, options);
    });
    flow_.emplace(*experiment_, original_.replicas(), original_.fleet().hosts(),
                  FlowWorkload::Use::sometimes);
    for (Host* const host : restored_.fleet().hosts()) keep_looking_inside(universe_, *host);
    add_handlers(*experiment_, journals_, original_.fleet().names(), registered_);
    trims_.count_bucket(
        [this](PartitionId partition) { return bucket_.newest_snapshot(partition); });
    if (loses_local_copies_ && !universe_.rocks()) {
      for (Host* const host : original_.fleet().hosts())
        host->on_death([this, host](Death) { lose_local_copies(*host); });
    }
  }

  // Every node gets the same settings, as from one unit file.
  bool prepare_restored(Host& host, node::Options& options) {
    options.witness = &witnesses_.try_emplace(host.name(), restore_, host).first->second;
    options.partitions += 1;  // the backup's number must win
    options.start_paused = starts_paused_ && !resumed_;
    options.backup = restore_options();
    migration_.configure(options);
    return restoring_;
  }

  backup::Options restore_options() {
    backup::Options options = options_.backup;
    options.restore_from = options.destination;
    options.restore_to = restore_to_ ? std::to_string(*restore_to_) : "";
    if (restore_time_) options.restore_to = wire::instant_text(*restore_time_, 3, "Z");
    options.open = bucket_opener([this](std::string_view key) { bucket_.check_isolated(key); });
    return options;
  }

  // Only the bucket then has what was trimmed, so this needs an archive without gaps.
  void lose_local_copies(Host& host) {
    Dice dice =
        universe_.dice("backup.local_loss", std::uint64_t{host.number()} << 32 | host.crashes());
    if (may_have_gaps() || restoring_ || dice.below(2) == 0) return;
    host.tables().rot();
    lose_local_snapshots(host.disk(), dice.below(2) == 0);
  }

  bool may_have_gaps() const {
    return options_.backup.backlog_bytes_max < backup::Options().backlog_bytes_max ||
           universe_.recorder.hits("wal.no_room") > 0 ||
           universe_.recorder.hits("node.disk.critical") > 0;
  }

  bool must_be_paused() const { return starts_paused_ && !resumed_; }

  void watch_events() {
    restore_.on_record = [this](const wire::Record& record) {
      if (!must_be_paused()) return;
      if (std::ranges::any_of(record.commands, is_caused_by_time) ||
          std::ranges::any_of(record.commands, is_back_fill))
        fail("restore-paused", "the paused cluster has applied " + wire::show(record));
    };
    universe_.recorder.watch([this](std::string_view host, std::string_view mark) {
      const bool is_restored = host.starts_with('r');
      if (mark == "backup.log.skipped" && !is_restored && !may_have_gaps()) {
        fail("backup-gap", fmt::format("{} found records trimmed that were not archived", host));
      }
      if (mark == "invoker.attempt.started" && is_restored && must_be_paused()) {
        fail("restore-paused",
             fmt::format("{} started a handler while the cluster was paused", host));
      }
    });
  }

  // The deployment is in a restore point, and no disk holds the only copy of the cluster's
  // metadata.
  bool is_ready() const {
    const backup::Catalog* const catalog = bucket_.catalog(bucket_.original());
    return registered_ && catalog != nullptr && catalog->latest &&
           catalog->latest->schema_version > 0 && original_.fleet().unformed().empty();
  }

  void begin_restore() {
    if (std::exchange(restoring_, true)) return;
    trims_.stop();
    topics_.forget_history();
    flow_->forget_history();
    const backup::Catalog& catalog = *bucket_.catalog(bucket_.original());
    oldest_acceptable_ = catalog.latest->number;
    if (!original_survives_) {
      transfers_.stop();
      // Writes in flight may still change the catalog, and must not take away what the restore
      // needs.
      if (damages_snapshots_ && options_.backup.retention.snapshots > 2)
        bucket_.damage_newest_snapshots();
      if (restores_manual_point_ && options_.backup.retention.points > 2)
        choose_manual_point(catalog);
      if (!restore_to_ && !damages_snapshots_) choose_time();
    }
    migration_.start(original_.replicas(), restore_.restored, restore_options());
    for (Host* const host : restored_.fleet().hosts()) restart(*host, /*wipe=*/false);
    if (original_survives_) return;
    for (Host* const host : original_.fleet().hosts()) restart(*host, /*wipe=*/true);
  }

  void choose_manual_point(const backup::Catalog& catalog) {
    if (damages_snapshots_) return;
    for (const backup::Point& point : catalog.points) {
      if (point.kind == backup::PointKind::manual) restore_to_ = point.number;
    }
  }

  // The window must not pass the time while a write is in flight, and no clock may be behind it.
  void choose_time() {
    WallTime slowest = WallTime::max(), fastest;
    for (const auto& host : universe_.hosts()) {
      if (host->clocks().stepped()) return;
      slowest = std::min(slowest, host->clocks().wall(universe_.loop.now()));
      fastest = std::max(fastest, host->clocks().wall(universe_.loop.now()));
    }
    Dice dice = experiment_->dice("backup.time");
    const auto drawn =
        bucket_.draw_time(dice, fastest - floor<milliseconds>(options_.backup.retention.window));
    if (!drawn || drawn->first > slowest || dice.below(3) == 0) return;
    universe_.recorder.count("check.backup.restores_to_a_time", 1);
    std::tie(restore_time_, restore_to_) = *drawn;
  }

  static void restart(Host& host, bool wipe) {
    if (host.up()) host.crash(Death::power_loss);
    if (wipe) host.wipe();
    host.restart_after(0);
  }

  void finish() {
    begin_restore();
    transfers_.stop();
    if (!heals([this] { return restored_.fleet().unformed(); })) return;
    const backup::Point* const point = restored_point();
    if (point == nullptr) return;
    if (must_be_paused() &&
        !shards_on(*restored_.fleet().hosts().front()).front().state()->is_paused())
      return fail("no-harm", "the restored cluster is not paused");
    if (starts_paused_ || original_survives_) resume();
    if (!migration_.keeps_backups()) transfers_.expect_no_backups();
    transfers_.start_audit(restored_.fleet().names(), *point);
    if (!experiment_->heal(backup_heal, [this] { return transfers_.audited(); })) return;
    schedules_.finish(restored_.fleet().names(), /*is_restored=*/true);
    if (!experiment_->heal(backup_heal, [this] { return schedules_.finished(); })) return;
    topics_.finish(restored_.fleet().names());
    if (!experiment_->heal(backup_heal, [this] { return topics_.finished(); })) return;
    flow_->audit_restored(restored_.fleet().hosts());
    if (!experiment_->heal(backup_heal, [this] { return flow_->finished(); })) return;
    const std::uint64_t restored =
        shards_on(*restored_.fleet().hosts().front()).front().layout().fingerprint;
    if (migration_.keeps_backups()) check_garbage(restored);
    if (has_drill_ && !passes_restored_drill()) return;
    // The point after the snapshot may have been under way.
    if (old_copy_ && bucket_.catalog(bucket_.original())->generation > copied_at_ + 1)
      start_old_copy();
    if (restores_at_rest_ && migration_.keeps_backups()) restore_beside(restored);
  }

  bool passes_restored_drill() {
    true_time_.emplace(universe_, restored_.fleet().hosts(), restored_.replicas());
    return comes_to_rest(*experiment_, restored_.fleet()) &&
           passes_drawn_drill(*experiment_, restored_, *true_time_);
  }

  // Under faults, a restore may not notice that its original still runs. Now it must.
  void restore_beside(std::uint64_t running) {
    if (universe_.loop.stopped()) return;
    Host& host = universe_.add_host({.name = "staging"});
    node::Options options = options_;
    options.backup = restore_options();
    options.backup.restore_to = backup::hex_id(running);
    options.backup.destination.clear();
    host.start(node_guest(host, options));
    if (!heals([&host] { return is_serving(host) ? "" : "a second restore does not finish"; }))
      return;
    universe_.recorder.count("check.restores_beside", 1);
    if (!shards_on(host).front().state()->is_paused())
      fail("no-harm", "a copy of a running cluster is not paused, and would repeat its work");
  }

  // A snapshot of the running server knows the token in the catalog. It starts no handler here,
  // because the other checks follow the restored cluster.
  void start_old_copy() {
    Host& host = universe_.add_host({.name = "copy"});
    old_copy_->put_back(host);
    node::Options options = options_;
    options.start_paused = true;
    options.backup.open = bucket_opener([this](std::string_view key) {
      fail("old-copy", fmt::format("an old copy of the server has changed {}", key));
    });
    host.start(node_guest(host, options));
    const std::string wrong = remains([&host] {
      const auto shards = shards_on(host);
      return shards.empty() || shards.front().loss_reports().empty()
                 ? "an old copy of the server reports no loss"
                 : "";
    });
    if (!wrong.empty()) fail("old-copy", wrong);
  }

  // A cluster that keeps writing makes new garbage between any two cleanups, so its bucket may
  // never be clean. Each object must then go within a few cleanups.
  void check_garbage(std::uint64_t restored) {
    std::map<std::string, Nanos> garbage_since;
    const auto oldest_garbage = [&] {
      std::vector<std::string> keys = bucket_.garbage(restored);
      if (original_survives_) {
        std::ranges::move(bucket_.garbage(bucket_.original()), std::back_inserter(keys));
      }
      // A new object is not needed either, until the next catalog is written.
      std::erase_if(garbage_since,
                    [&](const auto& each) { return std::ranges::count(keys, each.first) == 0; });
      for (const std::string& key : keys) garbage_since.try_emplace(key, universe_.loop.now());
      const auto since = [&](const std::string& key) { return garbage_since.at(key); };
      return keys.empty() ? std::string() : std::ranges::min(keys, {}, since);
    };
    const std::string key = remains(oldest_garbage);
    if (key.empty()) return;
    universe_.recorder.count("probe.check.bucket_never_clean", 1);
    const Duration age_max =
        std::min(3 * options_.backup.cleanup_every + seconds(5), backup_heal / 2);
    if (universe_.loop.now() - garbage_since.at(key) > nanos(age_max)) {
      fail("backup-garbage", key + " is still in the bucket, although no restore point needs it");
    }
  }

  // Runs until `look` returns nothing, or for backup_heal. Returns its last answer.
  std::string remains(const std::function<std::string()>& look) {
    const Nanos latest = universe_.loop.now() + nanos(backup_heal);
    std::string left = look();
    while (!left.empty() && universe_.loop.now() < latest && !universe_.loop.stopped()) {
      (void)universe_.run_until(universe_.loop.now() + nanos(milliseconds(250)),
                                [] { return false; });
      left = look();
    }
    return universe_.loop.stopped() ? "" : left;
  }

  bool heals(const std::function<std::string()>& still_wrong) {
    if (!experiment_->heal(backup_heal, [] { return true; })) return false;
    if (const std::string why = remains(still_wrong); !why.empty()) fail("liveness.restore", why);
    return !universe_.loop.stopped();
  }

  const backup::Point* restored_point() {
    backup::Cut cut;
    for (const auto& [partition, lsn] : migration_.is_enabled() ? migration_.cut() : restore_.cut)
      cut.push_back(lsn);
    for (const auto& [number, point] : bucket_.published()) {
      const bool is_acceptable =
          restore_to_ ? number == *restore_to_ : number >= oldest_acceptable_;
      if (is_acceptable && point.cut == cut) return &point;
    }
    fail("restore-equals-point", "the restored partitions are not at the point that was asked for");
    return nullptr;
  }

  void resume() {
    resumed_ = true;
    universe_.add_host({.name = "unpauser", .helper = true}).start(on_shard_0([](io::World& world) {
      const Asked asked{.authority = "r1:5122", .method = "POST", .target = "/cluster/resume"};
      while (world.fibers.sleep_until(world.fibers.now() + milliseconds(200))) {
        const Result<Answered> answer = ask(world, asked, world.fibers.now() + seconds(10));
        if (answer && answer->status == 200) return;
      }
    }));
  }

  void fail(const char* check, std::string detail) const {
    report_({.check = check, .subject = "backup", .detail = std::move(detail)});
  }

  std::optional<Experiment> experiment_;
  Universe& universe_;
  const History::Report report_;
  Journals journals_;
  CheckedCluster original_, restored_;
  node::Options options_;
  Trims trims_;
  Ledger ledger_;
  BucketChecker bucket_;
  Migration migration_{*experiment_, bucket_};
  Transfers transfers_;
  BackgroundSchedules schedules_;
  TopicWorkload topics_;
  RestoredWitness::Shared restore_{.original = original_.replicas(),
                                   .restored = restored_.replicas(),
                                   .is_migrated = migration_.is_enabled()};
  std::map<std::string, RestoredWitness> witnesses_;  // by host
  std::optional<FlowWorkload> flow_;
  std::optional<TrueTime> true_time_;

  std::optional<VolumeSnapshot> old_copy_;
  std::uint64_t copied_at_ = 0;    // the generation of the catalog
  bool restores_at_rest_ = false;  // once more, beside the restored cluster
  Duration restore_at_ = {};
  bool original_survives_ = false, restores_manual_point_ = false, damages_snapshots_ = false;
  bool starts_paused_ = false, loses_local_copies_ = false, has_drill_ = false;
  bool registered_ = false, restoring_ = false, resumed_ = false;
  std::uint64_t oldest_acceptable_ = 0;
  std::optional<std::uint64_t> restore_to_;
  std::optional<WallTime> restore_time_;  // by which that point is asked for
};

}  // namespace

Verdict backup_and_restore(const Config& config) { return BackupRun(config).run(); }

}  // namespace perdure::sim
