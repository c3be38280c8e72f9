#include "engine/replica/open_tables.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/io/trace.h"
#include "engine/log/reach.h"
#include "engine/replica/family.h"
#include "engine/replica/snapshot_fetch.h"
#include "engine/replica/table_recovery.h"

namespace perdure::replica {
namespace {

constexpr std::size_t look_bytes = 1 << 20;  // of suspected tables, at a time
constexpr Duration trim_point_timeout = std::chrono::seconds(5);

// One row tells whether the family is there.  A damaged block may be anywhere.
Result<void> look_over(io::Family& family, bool in_full) {
  TRY_VOID(family.get(tables::partition_row_key().str()));
  if (!in_full) return {};
  PROBE("replica.damage_suspected");
  TRY(files, family.files());  // a scan does not read blocks that are cached
  for (const std::string& file : files) TRY_VOID(family.verify_file(file));
  TRY(cursor, family.scan("", tables::key_end));
  while (true) {
    TRY(rows, cursor->next(knob("replica.look_bytes", look_bytes)));
    if (rows.empty()) return {};
  }
}

std::vector<NodeId> other_replicas(const ReplicaNeeds& needs, PartitionId partition) {
  const cluster::PlanLine* const line = needs.state.line_of(partition);
  std::vector<NodeId> nodes = line == nullptr ? std::vector<NodeId>() : line->replicas;
  std::erase_if(nodes, [&](NodeId node) {
    return node == needs.layout.node || !needs.state.shard_of(node, partition);
  });
  return nodes;
}

bool has_other_replicas(const ReplicaNeeds& needs, PartitionId partition) {
  return !other_replicas(needs, partition).empty();
}

enum class OtherNodes { not_asked, asked };

// The last record that is gone from the log.  It fails if another node holds part of the log, and
// is not asked (not_found) or does not answer.
Result<Lsn> find_trim_point(const ReplicaNeeds& needs, PartitionId partition, OtherNodes others) {
  TRY(chains, needs.chains.read({partition}));
  const log::Chain& chain = chains.front().chain;
  const log::Reach reach{
      .self = needs.layout.node, .servers = &needs.cluster.servers, .fibers = needs.world.fibers};
  const Instant deadline = reach.fibers.now() + trim_point_timeout;
  const auto trimmed_on = [&](NodeId node, LogletId loglet) -> Result<Offset> {
    if (node == reach.self) {
      const auto held = needs.loglets_of(partition).wal().find(loglet);
      return held ? held->trim_point : Offset(0);
    }
    if (others == OtherNodes::not_asked)
      return fail(Code::not_found, "part of the log is on other nodes");
    TRY(reply, reach.tail(node, {.loglet = loglet}, deadline));
    PROBE("replica.trim_point_from_other_node");
    return reply.trim_point;
  };
  Lsn trimmed = chain.trim_point;
  for (const log::Loglet& loglet : chain.loglets) {
    for (const log::Member& member : loglet.nodeset) {
      TRY(offset, trimmed_on(member.node, loglet.id));
      if (offset > Offset(0)) trimmed = std::max(trimmed, log::lsn_of(loglet, offset));
    }
  }
  return trimmed;
}

// Two snapshots show that the log may be trimmed.  With fewer, the others may have been damaged or
// deleted, so the log itself must say.  It does not matter if another replica has the data.
Result<bool> log_may_be_trimmed(const ReplicaNeeds& needs, PartitionId partition,
                                const tables::Snapshots& snapshots) {
  if (snapshots.log_may_be_trimmed()) return true;
  if (needs.state.replication().copies > 1 && has_other_replicas(needs, partition)) return true;
  const Result<Lsn> trimmed = find_trim_point(needs, partition, OtherNodes::not_asked);
  if (trimmed) return *trimmed > Lsn(0);
  if (trimmed.error().code == Code::not_found) return true;
  return std::unexpected(trimmed.error());
}

// Carries out the steps of one TableRecovery.
class TableOpener {
 public:
  TableOpener(const ReplicaNeeds& needs, PartitionId partition, tables::Snapshots& snapshots,
              Lifecycle& lifecycle)
      : needs_(needs),
        world_(needs.world),
        partition_(partition),
        name_(family_of(partition)),
        snapshots_(snapshots),
        lifecycle_(lifecycle) {}

  Result<std::unique_ptr<io::Family>> run(TableRecovery recovery) {
    using Step = TableRecovery::Step;
    while (true) {
      switch (recovery.step()) {
        case Step::restore: recovery.restored(restore()); break;
        case Step::check: recovery.checked(check()); break;
        case Step::survey: recovery.surveyed(survey()); break;
        case Step::drop:
          TRY_VOID(drop());
          recovery.dropped();
          break;
        case Step::use:
        case Step::keep:
          CHECK(family_);
          lifecycle_.tables_accepted();
          return std::move(family_);
        case Step::fail: return std::unexpected(error_);
      }
    }
  }

 private:
  TableRecovery::Restored restore() {
    Result<tables::SnapshotManifest> restored = snapshots_.restore(world_.tables, name_);
    if (!restored && restored.error().code != Code::not_found) {
      error_ = restored.error();
      return TableRecovery::Restored::error;
    }
    lifecycle_.tables_replaced();
    if (!restored) return TableRecovery::Restored::nothing;
    source_ = std::move(*restored);
    return TableRecovery::Restored::snapshot;
  }

  TableRecovery::Checked check() {
    Result<std::unique_ptr<io::Family>> opened = world_.tables.open(name_);
    const Result<void> read = opened ? look_over(**opened, lifecycle_.suspects_damage())
                                     : std::unexpected(opened.error());
    if (opened) family_ = std::move(*opened);
    if (read) return TableRecovery::Checked::readable;
    error_ = read.error();
    if (error_.code != Code::corrupt) return TableRecovery::Checked::error;
    return family_ ? TableRecovery::Checked::damaged : TableRecovery::Checked::cannot_open;
  }

  TableRecovery::Surveyed survey() {
    const Result<bool> whole = snapshots_.has_whole_one(
        world_.tables, [this](const tables::SnapshotManifest& one) { return one != source_; });
    if (whole && (*whole || has_other_source())) return TableRecovery::Surveyed::whole;
    if (whole) return TableRecovery::Surveyed::all_damaged;
    error_ = whole.error();
    return TableRecovery::Surveyed::error;
  }

  // With one copy, either replica of a move may lack the data. A snapshot that reaches the log
  // proves that the other one has it.
  bool has_copy_on_other_replica(Lsn trimmed) {
    if (has_fetched_) return true;
    has_fetched_ = fetch_snapshot(needs_, partition_, other_replicas(needs_, partition_),
                                  trimmed.prev(), snapshots_)
                       .has_value();
    PROBE_IF(has_fetched_, "replica.damage_repaired_during_move");
    return has_fetched_;
  }

  // The whole log, of which a partition that has moved has a part on other nodes, another replica,
  // or the bucket. One that fails counts as having nothing, so the readable rows stay in service.
  bool has_other_source() {
    const Result<Lsn> trimmed = find_trim_point(needs_, partition_, OtherNodes::asked);
    if (trimmed && (*trimmed == Lsn(0) || has_copy_on_other_replica(*trimmed))) return true;
    if (needs_.archive == nullptr || std::exchange(tried_bucket_, true)) return false;

    const Result<void> restored = trimmed
                                      ? needs_.archive->restore(partition_, *trimmed, snapshots_)
                                      : std::unexpected(trimmed.error());
    if (restored) return true;
    world_.trace.event(io::Level::warn, "backup.replica.not_restored",
                       {{"partition", partition_.raw()}, {"why", restored.error().detail}});
    return false;
  }

  Result<void> drop() {
    CHECK(error_.code == Code::corrupt);
    world_.trace.event(io::Level::warn, "node.tables.dropped",
                       {{"partition", partition_.raw()}, {"why", error_.detail}});
    family_.reset();
    TRY_VOID(world_.tables.drop(name_));
    if (source_) snapshots_.distrust(std::move(*source_));
    source_.reset();
    return {};
  }

  const ReplicaNeeds& needs_;
  io::World& world_;
  const PartitionId partition_;
  const std::string name_;
  tables::Snapshots& snapshots_;
  Lifecycle& lifecycle_;
  std::unique_ptr<io::Family> family_;
  std::optional<tables::SnapshotManifest> source_;  // that the tables were just restored from
  Error error_{Code::failed, {}};                   // the latest
  bool has_fetched_ = false, tried_bucket_ = false;
};

}  // namespace

Result<std::unique_ptr<io::Family>> open_tables(const ReplicaNeeds& needs, PartitionId partition,
                                                tables::Snapshots& snapshots,
                                                Lifecycle& lifecycle) {
  TRY(families, needs.world.tables.list());
  TRY(may_be_trimmed, log_may_be_trimmed(needs, partition, snapshots));
  const TableRecovery recovery(
      {.tables_exist = std::ranges::find(families, family_of(partition)) != families.end(),
       .log_may_be_trimmed = may_be_trimmed,
       .copies = needs.state.replication().copies,
       .other_replicas = has_other_replicas(needs, partition)});
  return TableOpener(needs, partition, snapshots, lifecycle).run(recovery);
}

}  // namespace perdure::replica
