#include "net/tools/recover.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "engine/backup/bucket_source.h"
#include "engine/backup/ownership.h"
#include "engine/backup/seed.h"
#include "engine/cluster/identity.h"
#include "engine/cluster/loss_reports.h"
#include "engine/cluster/rollback_files.h"
#include "engine/io/random.h"
#include "engine/jobs/job.h"
#include "engine/metadata/metadata_chains.h"
#include "engine/registry/registry.h"
#include "engine/wire/json.h"
#include "engine/wire/time_text.h"

namespace perdure::tools {
namespace {

using Outcome = RecoveredPartition::Outcome;

constexpr Duration recover_bucket_timeout = std::chrono::seconds(20);

Result<void> check_one_history(const std::vector<Survivor>& survivors) {
  std::size_t others = 0;
  for (const Survivor& survivor : survivors) {
    TRY(is_other, cluster::has_other_history(survivor.disk));
    others += is_other ? 1 : 0;
  }
  if (others == 0 || others == survivors.size()) return {};
  return fail(Code::invalid,
              "the --from directories have two histories; give either those whose file 'refused' "
              "says so, or the others");
}

Result<const LogDirectory*> most_advanced(const std::vector<Survivor>& survivors) {
  const LogDirectory* best = &survivors.front().logs;
  for (const Survivor& survivor : survivors) {
    if (survivor.logs.marker().fingerprint != best->marker().fingerprint) {
      return fail(Code::invalid, "the --from directories belong to different clusters");
    }
    if (survivor.logs.metadata_position() > best->metadata_position()) best = &survivor.logs;
  }
  if (best->metadata().get(cluster::cluster_key).version > 0) return best;
  return fail(Code::not_found,
              "none of the --from directories has the cluster's metadata, without which their logs "
              "cannot be read; restore a backup with `perdure serve --restore-from`");
}

// For each sender that the receiver is ahead of, the last seq that the sender has used.
std::map<PartitionId, std::uint64_t> marks_to_lower(const std::vector<backup::Timeline>& timelines,
                                                    const backup::Cut& cut, std::size_t receiver) {
  std::map<PartitionId, std::uint64_t> lowered;
  for (const backup::MessageEvent& event : timelines[receiver].received) {
    if (event.lsn > cut[receiver]) break;
    const backup::Timeline& sender = timelines[event.peer.raw()];
    const auto unsent = std::ranges::upper_bound(sender.sent, cut[event.peer.raw()], {},
                                                 &backup::MessageEvent::lsn);
    const std::uint64_t used =
        unsent == sender.sent.begin() ? sender.next_seq - 1 : std::prev(unsent)->seq;
    if (event.seq > used) lowered[event.peer] = used;
  }
  return lowered;
}

// A damaged list must not prevent a recovery.
std::map<std::string, std::string> unfinished_jobs_in(const LogDirectory& directory) {
  const auto list = wire::decode<jobs::JobList>(directory.metadata().get(jobs::jobs_key).value);
  if (!list) return {{"jobs", "the list of bulk jobs is damaged"}};
  std::map<std::string, std::string> unfinished;
  for (const jobs::StoredJob& stored : list->jobs) {
    if (!stored.is_running()) continue;
    std::string why = "this bulk job does not go on; its action is " +
                      std::string(admin::action_name(stored.job.action)) + ", and its filter ";
    wire::append_json(why, stored.job.filter);
    unfinished.emplace(stored.job.id.text(), std::move(why));
  }
  return unfinished;
}

class Recovery {
 public:
  Recovery(io::World& world, const RecoverOptions& options, const LogDirectory& best)
      : world_(world), options_(options), best_(best) {}

  Result<Recovered> run() {
    TRY_VOID(load_metadata());
    TRY_VOID(load_backup());
    TRY_VOID(open_sources());
    TRY_VOID(backup::begin_restore(world_));
    Result<Recovered> recovered = rebuild_all();
    if (!recovered) (void)backup::discard_restore(world_);
    return recovered;
  }

 private:
  struct Partition {
    log::Chain chain;
    std::unique_ptr<SurvivorSource> source;
    backup::Rebuilt rebuilt;
  };

  Result<void> load_metadata() {
    TRY(config,
        wire::decode<cluster::ClusterConfig>(best_.metadata().get(cluster::cluster_key).value));
    TRY(nodes, wire::decode<membership::Nodes>(best_.metadata().get(membership::nodes_key).value));
    config_ = config;
    TRY(schema, registry::read_whole_schema(
                    [this](std::string_view key) { return best_.metadata().get(key); }));
    schema_ = std::move(schema);
    for (const membership::NodeEntry& node : nodes.nodes) {
      if (node.state != membership::NodeState::gone && !survives(node.id)) lost_.push_back(node);
    }
    return {};
  }

  bool survives(NodeId node) const {
    return std::ranges::any_of(
        options_.survivors, [node](const Survivor& one) { return one.logs.marker().node == node; });
  }

  Result<void> load_backup() {
    if (options_.bucket == nullptr) return {};
    TRY(losses,
        wire::decode<cluster::LossReports>(best_.metadata().get(cluster::loss_reports_key).value));
    if (std::ranges::count(losses.reports, backup::backup_is_ahead) > 0) {
      return fail(Code::invalid,
                  "the --from directories have run on after they were put back from old copies, so "
                  "--backup has another history; leave it out, or restore it");
    }
    repository_.emplace(*options_.bucket, world_.fibers, recover_bucket_timeout);
    auto stored = repository_->catalog(best_.marker().fingerprint);
    if (!stored && stored.error().code != Code::not_found) return std::unexpected(stored.error());
    if (!stored || !stored->catalog.latest) {
      return fail(Code::not_found, "--backup has no restore point of this cluster (" +
                                       backup::hex_id(best_.marker().fingerprint) + ")");
    }
    catalog_ = std::move(stored->catalog);
    const std::uint64_t version = catalog_->latest->schema_version;
    if (version <= schema_.version) return {};
    TRY(schema, repository_->get(backup::Keys(catalog_->cluster).schema(version)));
    schema_ = {.version = version, .value = std::move(schema)};
    return {};
  }

  Result<void> open_sources() {
    std::string without_data;
    for (std::uint64_t p = 0; p < config_.partitions; ++p) {
      const PartitionId id(p);
      TRY(versioned, metadata::chain_of(best_.metadata().get(metadata::chain_key(id))));
      std::optional<SurvivorSource::Backup> in_bucket;
      if (catalog_) {
        const backup::Point& point = *catalog_->latest;
        in_bucket = {
            .source = std::make_unique<backup::BucketSource>(*repository_, *catalog_, point, id),
            .from = point.from[p],
            .cut = point.cut[p]};
      }
      TRY(source, SurvivorSource::open(world_.trace, options_.survivors, id, versioned.chain,
                                       std::move(in_bucket)));
      if (source->bases().empty())
        without_data += (without_data.empty() ? "" : ", ") + std::to_string(p);
      partitions_.push_back({.chain = versioned.chain, .source = std::move(source), .rebuilt = {}});
    }
    if (without_data.empty() || options_.best_effort) return {};
    return fail(Code::not_found,
                "no survivor has the tables of partitions " + without_data +
                    "; add the cluster's backup with --backup, or give up their data with "
                    "--best-effort");
  }

  Result<void> rebuild(std::size_t p, const backup::RebuildTarget& target) {
    Partition& partition = partitions_[p];
    const processor::Owner owner{.partition = PartitionId(p), .partitions = config_.partitions};
    tables::Snapshots snapshots(world_.disk, world_.trace, owner.partition);
    TRY_VOID(snapshots.open());
    TRY(rebuilt, partition.source->bases().empty()
                     ? backup::rebuild_empty(world_, owner, snapshots)
                     : backup::rebuild(world_, owner, *partition.source, target, snapshots));
    partition.rebuilt = std::move(rebuilt);
    return {};
  }

  // Snapshots that are ahead of the surviving log may agree with no state of the other partitions.
  // The backup's cut is consistent, so this starts there, and keeps each snapshot that fits.
  Result<void> give_up_unfitting_snapshots(std::vector<backup::Timeline>& timelines) {
    std::map<std::size_t, backup::Timeline> ahead;
    for (std::size_t p = 0; p < partitions_.size(); ++p) {
      if (!partitions_[p].source->starts_after_backup()) continue;
      partitions_[p].source->order_bases(/*backup_first=*/true);
      TRY_VOID(rebuild(p, {.through = {}, .record_messages = true}));
      ahead[p] = std::exchange(timelines[p], std::move(partitions_[p].rebuilt.timeline));
    }
    for (auto& [p, other] : ahead) {
      std::swap(timelines[p], other);
      if (backup::latest_consistent_cut(timelines)) {
        partitions_[p].source->order_bases(/*backup_first=*/false);
        TRY_VOID(rebuild(p, {}));
      } else {
        std::swap(timelines[p], other);
      }
    }
    return {};
  }

  Result<Recovered> rebuild_all() {
    std::vector<backup::Timeline> timelines;
    for (std::size_t p = 0; p < partitions_.size(); ++p) {
      TRY_VOID(rebuild(p, {.through = {}, .record_messages = true}));
      timelines.push_back(std::move(partitions_[p].rebuilt.timeline));
      options_.progress(p + 1, partitions_.size());
    }
    if (!backup::latest_consistent_cut(timelines)) TRY_VOID(give_up_unfitting_snapshots(timelines));
    Result<backup::Cut> cut = backup::latest_consistent_cut(timelines);
    if (!cut && !options_.best_effort) {
      return fail(Code::conflict, "the survivors have no consistent state: " + cut.error().detail +
                                      ", which are lost; add more --from directories" +
                                      (catalog_ ? "" : " or --backup") +
                                      ", or "
                                      "accept lost and repeated calls with --best-effort");
    }
    Recovered recovered{.cluster_name = best_.marker().cluster,
                        .unfinished_jobs = unfinished_jobs_in(best_)};
    recovered.is_consistent = cut && std::ranges::none_of(timelines, &backup::Timeline::lost);
    if (!cut) {
      cut = backup::Cut();
      for (const backup::Timeline& timeline : timelines) cut->push_back(timeline.last);
    }
    for (const membership::NodeEntry& node : lost_) recovered.lost_nodes.push_back(node.name);
    backup::Seed seed{.cut = *cut,
                      .epochs = {},
                      .schema = schema_.value,
                      .origin = {.cluster = best_.marker().fingerprint,
                                 .generation = catalog_ ? catalog_->generation : 0}};
    for (std::size_t p = 0; p < partitions_.size(); ++p) {
      const backup::RebuildTarget target{.through = (*cut)[p],
                                         .received = marks_to_lower(timelines, *cut, p)};
      IMPLIES(recovered.is_consistent, target.received.empty());
      if ((*cut)[p] < timelines[p].last || !target.received.empty()) TRY_VOID(rebuild(p, target));
      seed.epochs.push_back(partitions_[p].rebuilt.epoch);
      recovered.partitions.push_back(assess(partitions_[p]));
    }
    TRY_VOID(backup::save_seed(world_, seed));
    TRY_VOID(
        wal::open_marker(world_.disk, {.cluster = best_.marker().cluster,
                                       .node = cluster::founder,
                                       .streams = best_.marker().streams,
                                       .id = world_.random.draw("node.storage_id"),
                                       .fingerprint = world_.random.draw("node.fingerprint") | 1}));
    return recovered;
  }

  // Whether the lost nodes were enough for a write quorum, of the last loglet or of a later one.
  bool could_commit_without_survivors(const log::Chain& chain) const {
    const auto lost_log_nodes = std::ranges::count_if(lost_, [](const membership::NodeEntry& node) {
      return node.has(membership::NodeRole::log);
    });
    if (std::cmp_greater_equal(lost_log_nodes, config_.replication.copies)) return true;
    if (chain.loglets.empty()) return false;
    const log::Loglet& last = chain.loglets.back();
    log::Nodes others;
    for (const log::Member& member : last.nodeset) {
      if (!survives(member.node)) others.push_back(member.node);
    }
    return log::is_write_quorum(last.nodeset, last.replication, others);
  }

  RecoveredPartition assess(const Partition& partition) const {
    RecoveredPartition result{.applied = partition.rebuilt.applied,
                              .last_record = partition.rebuilt.last_record};
    const SurvivorSource& source = *partition.source;
    if (source.bases().empty()) {
      result.outcome = Outcome::empty;
    } else if (result.applied < source.last_known()) {
      result.outcome = Outcome::truncated;
      result.records_lost = source.last_known() - result.applied;
    } else if (source.has_outdated_chain() || could_commit_without_survivors(partition.chain)) {
      result.outcome = Outcome::uncertain;
    }
    return result;
  }

  io::World& world_;
  const RecoverOptions& options_;
  const LogDirectory& best_;
  cluster::ClusterConfig config_;
  metadata::Versioned schema_;
  std::vector<membership::NodeEntry> lost_;
  std::optional<backup::Repository> repository_;
  std::optional<backup::Catalog> catalog_;
  std::vector<Partition> partitions_;
};

std::string loss_of(const RecoveredPartition& partition) {
  const std::string last =
      "LSN " + std::to_string(partition.applied.raw()) +
      (partition.last_record ? " (" + wire::instant_text(*partition.last_record, 3, "Z") + ")"
                             : "");
  switch (partition.outcome) {
    case Outcome::complete: return "";
    case Outcome::uncertain: return "records after " + last + " are lost, if there were any";
    case Outcome::truncated:
      return "at least " + std::to_string(partition.records_lost) + " records after " + last +
             " are lost";
    case Outcome::empty: return "all data is lost";
  }
  UNREACHABLE();
}

}  // namespace

Result<Recovered> recover(io::World& world, const RecoverOptions& options) {
  CHECK(!options.survivors.empty());
  TRY(best, most_advanced(options.survivors));
  if (!options.best_effort) TRY_VOID(check_one_history(options.survivors));
  return Recovery(world, options, *best).run();
}

std::string report_of(const Recovered& recovered, const std::string& data_dir) {
  std::string nodes, losses, jobs;
  for (const auto& [id, why] : recovered.unfinished_jobs)
    jobs.append(id).append(": ").append(why).append("\n");
  for (const std::string& name : recovered.lost_nodes) nodes += (nodes.empty() ? "" : ", ") + name;
  for (std::size_t p = 0; p < recovered.partitions.size(); ++p) {
    const std::string loss = loss_of(recovered.partitions[p]);
    if (!loss.empty()) losses += "partition " + std::to_string(p) + ": " + loss + "\n";
  }
  if (!recovered.is_consistent) {
    losses +=
        "the partitions are not consistent: a call between two of them may run twice, or never "
        "return; kill the invocations that stay suspended\n";
  }
  return "recovered " + std::to_string(recovered.partitions.size()) + " partitions of cluster '" +
         recovered.cluster_name + "'" + (nodes.empty() ? "" : " without " + nodes) + "\n" +
         (losses.empty() ? "no acknowledged invocation or state change was lost\n" : losses) +
         jobs +
         "check that the deployments registered last are there, because the survivors' metadata "
         "may "
         "have been behind\nstart the first node with: perdure serve --data-dir " +
         data_dir + " --cluster-name " + recovered.cluster_name + " --replication COPIES\n";
}

}  // namespace perdure::tools
