// Verifies and repairs the tables and snapshots of a partition.
//
// A replica may close its tables or leave the node whenever the scrubber parks. The scrubber
// therefore looks the replica up again after each file, and holds nothing of it while it sleeps.
#include <algorithm>
#include <set>

#include "engine/base/probe.h"
#include "engine/cluster/progress.h"
#include "engine/scrub/scrubber.h"

namespace perdure::scrub {
namespace {

constexpr Duration progress_timeout = std::chrono::seconds(2);

std::unexpected<Error> tables_closed() { return fail(Code::retry_later, "the tables are closed"); }

}  // namespace

replica::Replica* Scrubber::open_replica(PartitionId partition) const {
  const auto found = needs_.replicas.all().find(partition);
  const bool is_open =
      found != needs_.replicas.all().end() && found->second->partition() != nullptr;
  return is_open ? found->second.get() : nullptr;
}

// Snapshots share files with the tables. The tables come second, so that corruption in a shared
// file is never taken for that of a snapshot alone.
Result<void> Scrubber::scrub_partition(Target target) {
  const PartitionId partition(target.number);
  if (!needs_.replicas.all().contains(partition)) return {};  // it has moved to another node
  TRY(snapshots, verify_snapshots(partition));
  TRY(tables, verify_tables(partition));
  const replica::Replica* const replica = open_replica(partition);
  if (replica == nullptr) return tables_closed();
  const Lsn applied = replica->partition()->applied();

  if (tables.corruption) {
    report(target, "tables", *tables.corruption);
    troubles_.at(target).applied = applied;
    return repair_tables(partition, applied);
  }
  if (tables.error) return std::unexpected(*tables.error);
  if (const auto trouble = troubles_.find(target);
      trouble != troubles_.end() && applied < trouble->second.applied) {
    return fail(Code::retry_later, "the rebuilt tables have not caught up");
  }
  if (snapshots.corruption) {
    report(target, "snapshot", *snapshots.corruption);
    needs_.checkpointer.ask(partition);
    return fail(Code::retry_later, "a corrupt snapshot is kept until two newer ones exist");
  }
  if (snapshots.error) return std::unexpected(*snapshots.error);
  // A replica sets a damaged snapshot aside when it opens, and an idle one would take no other.
  if (replica->snapshots()->has_leftovers()) replica->checkpoint_soon();
  return {};
}

Result<Scrubber::Findings> Scrubber::verify_snapshots(PartitionId partition) {
  if (open_replica(partition) == nullptr) return tables_closed();
  tables::Snapshots reader(*disk_, needs_.world.trace, partition);
  Findings findings;
  for (const auto& snapshot : std::vector(open_replica(partition)->snapshots()->kept())) {
    const auto read = [&]() -> Result<void> {
      Result<void> verified = reader.verify_manifest(snapshot);
      if (verified) verified = reader.verify(snapshot);
      if (verified) verified = verify_blocks(snapshot, reader.folder_of(snapshot));
      if (verified) return {};
      const replica::Replica* const replica = open_replica(partition);
      if (replica == nullptr) return tables_closed();
      if (std::ranges::count(replica->snapshots()->kept(), snapshot) == 0) return {};  // deleted
      const Code code = verified.error().code;
      return fail(code == Code::not_found || code == Code::invalid ? Code::corrupt : code,
                  "snapshot " + reader.folder_of(snapshot) + ": " + verified.error().detail);
    };
    TRY_VOID(is_corrupt(findings, read));
  }
  return findings;
}

// After a restart, a snapshot takes the checksums of older files from bytes that may be corrupt.
// verify_tables() checks the blocks of the files that the tables still have.
Result<void> Scrubber::verify_blocks(const tables::SnapshotManifest& snapshot,
                                     const std::string& folder) {
  const replica::Replica* const replica = open_replica(snapshot.partition);
  if (replica == nullptr) return tables_closed();
  TRY(files, replica->family()->files());
  const std::set<std::string> in_tables(files.begin(), files.end());
  for (const tables::SnapshotFile& file : snapshot.files) {
    if (in_tables.contains(file.name)) continue;
    const Result<bool> was_read =
        needs_.world.tables.verify_exported_file(folder + "/rows/" + file.name);
    PROBE_IF(!was_read && was_read.error().code == Code::corrupt, "scrub.snapshot_block_corrupt");
    if (!was_read) return std::unexpected(was_read.error());
    if (*was_read) TRY_VOID(throttle_.spend(file.size));
  }
  return {};
}

Result<Scrubber::Findings> Scrubber::verify_tables(PartitionId partition) {
  if (open_replica(partition) == nullptr) return tables_closed();
  const Result<std::vector<std::string>> files = open_replica(partition)->family()->files();
  if (!files) return std::unexpected(files.error());
  Findings findings;
  for (const std::string& file : *files) {
    const auto read = [&]() -> Result<void> {
      if (open_replica(partition) == nullptr) return tables_closed();
      TRY(bytes, open_replica(partition)->family()->verify_file(file));
      return throttle_.spend(bytes);
    };
    TRY(corrupt, is_corrupt(findings, read));
    if (corrupt) break;
  }
  return findings;
}

// With several copies, a replica drops corrupt tables because the placement names another replica.
// That one may be down, or rebuilding its own tables. Nothing has read the corrupt block yet, so
// the scrubber can wait.
Result<void> Scrubber::repair_tables(PartitionId partition, Lsn applied) {
  const cluster::PlanLine* const line = needs_.state.line_of(partition);
  std::vector<NodeId> others = line != nullptr ? line->replicas : std::vector<NodeId>();
  std::erase(others, needs_.node);
  const auto has_the_data = [&](NodeId node) {
    const auto shard = needs_.state.shard_of(node, partition);
    if (!shard) return false;
    const Result<cluster::ReplicaProgress> progress = cluster::ask_progress(
        needs_.rpc, *shard, partition, needs_.world.fibers.now() + progress_timeout);
    return progress && progress->applied >= applied;
  };
  if (!others.empty() && std::ranges::none_of(others, has_the_data)) {
    return fail(Code::failed,
                "the tables are corrupt, and stay in use until another replica has "
                "applied LSN " +
                    std::to_string(applied.raw()));
  }
  PROBE("scrub.tables_rebuilt");
  if (replica::Replica* const replica = open_replica(partition)) replica->report_damage();
  return fail(Code::failed,
              "the tables are corrupt; they are rebuilt if a snapshot, another node or the bucket "
              "has an intact copy");
}

}  // namespace perdure::scrub
