#include "engine/replica/snapshot_fetch.h"

#include <algorithm>
#include <optional>
#include <span>

#include "engine/base/bytes.h"
#include "engine/base/check.h"
#include "engine/base/probe.h"
#include "engine/cluster/progress.h"
#include "engine/io/clock.h"
#include "engine/io/disk.h"
#include "engine/io/tables.h"
#include "engine/io/trace.h"
#include "engine/log/copy_pacer.h"

namespace perdure::replica {
namespace {

constexpr Duration piece_patience = std::chrono::seconds(10);  // with one piece
constexpr std::uint64_t requested_bytes_max = 1 << 20;

// Without a file: which one is the newest?
struct SnapshotQuestion {
  PartitionId partition;
  std::uint64_t number = 0;
  std::string file;
  std::uint64_t at = 0;
  std::uint64_t bytes_max = 0;  // 0: as many as the source likes. Earlier releases ignore it.
  static constexpr auto fields = wire::list(
      wire::field(1, "partition", &SnapshotQuestion::partition),
      wire::field(2, "number", &SnapshotQuestion::number),
      wire::field(3, "file", &SnapshotQuestion::file), wire::field(4, "at", &SnapshotQuestion::at),
      wire::field(5, "bytes_max", &SnapshotQuestion::bytes_max));
};

Result<std::string> ask(const ReplicaNeeds& needs, NodeId node, rpc::Verb verb,
                        const SnapshotQuestion& question, Duration within) {
  const auto to = needs.state.shard_of(node, question.partition);
  if (!to)
    return fail(Code::not_found,
                "node N" + std::to_string(node.raw()) + " is no longer in the cluster");
  const Instant deadline = needs.world.clock.steady() + within;
  // A short stall of the source must not discard the pieces that have arrived.
  if (!question.file.empty()) {
    return needs.rpc.ask_despite_silence(*to, verb, wire::encode(question), deadline);
  }
  return needs.rpc.ask(*to, verb, wire::encode(question), deadline);
}

Result<std::string> fetch_piece(const ReplicaNeeds& needs, NodeId from, SnapshotQuestion question,
                                std::uint64_t bytes_left) {
  log::CopyPacer* const pacer = needs.cluster.servers.pacer(from, needs.world.fibers);
  if (pacer == nullptr) return ask(needs, from, rpc::Verb::snapshot, question, piece_patience);
  TRY(permit, pacer->acquire(std::min(bytes_left, requested_bytes_max)));
  question.bytes_max = permit.bytes;
  Result<std::string> piece = ask(needs, from, rpc::Verb::snapshot, question, piece_patience);
  pacer->release(permit, piece ? piece->size() : 0);
  return piece;
}

Result<void> fetch_file(const ReplicaNeeds& needs, NodeId from, SnapshotQuestion question,
                        const tables::SnapshotFile& file, const std::string& folder) {
  TRY(written, needs.world.disk.open(folder + "/" + file.name, io::Open::create));
  TRY_VOID(written->truncate(0));
  question.file = file.name;
  while (question.at < file.size) {
    TRY(piece, fetch_piece(needs, from, question, file.size - question.at));
    if (piece.empty())
      return fail(Code::corrupt, file.name + " is shorter than the snapshot manifest says");
    TRY_VOID(written->write(question.at, as_bytes(piece)));
    question.at += piece.size();
  }
  return written->sync();
}

Result<void> fetch_from(const ReplicaNeeds& needs, PartitionId partition, NodeId from, Lsn applied,
                        tables::Snapshots& into) {
  TRY(bytes,
      ask(needs, from, rpc::Verb::snapshot, {.partition = partition, .file = {}}, piece_patience));
  TRY(manifest, wire::decode<tables::SnapshotManifest>(bytes));
  if (manifest.partition != partition || manifest.applied <= applied) {
    PROBE("replica.offered_snapshot_too_old");
    return fail(Code::not_found, "node N" + std::to_string(from.raw()) +
                                     " has no snapshot beyond LSN " +
                                     std::to_string(applied.raw()));
  }
  const SnapshotQuestion question{.partition = partition, .number = manifest.number, .file = {}};
  TRY(folder, into.begin_receiving(manifest));
  std::uint64_t size = 0;
  for (const tables::SnapshotFile& file : manifest.files) size += file.size;
  if (!needs.state.disk().fits(size)) {
    return fail(Code::full,
                "the disk has no space for a snapshot of " + std::to_string(size) + " bytes");
  }
  for (const tables::SnapshotFile& file : manifest.files) {
    TRY_VOID(fetch_file(needs, from, question, file, folder));
  }
  TRY_VOID(needs.world.tables.verify_export(folder));  // or the rot of one disk would spread
  TRY_VOID(into.received(manifest));
  CHECK(into.kept().back().applied > applied);
  needs.world.trace.event(
      io::Level::info, "node.snapshot.fetched",
      {{"partition", partition.raw()}, {"from", from.raw()}, {"applied", manifest.applied.raw()}});
  return {};
}

}  // namespace

Result<void> fetch_snapshot(const ReplicaNeeds& needs, PartitionId partition,
                            const std::vector<NodeId>& others, Lsn applied,
                            tables::Snapshots& into) {
  Result<void> last = fail(Code::not_found, "no other node has a replica to fetch a snapshot from");
  for (const NodeId node : others) {
    last = fetch_from(needs, partition, node, applied, into);
    if (last || last.error().code == Code::cancelled) return last;
  }
  return last;
}

// --- the other side --------------------------------------------------------------------------

namespace {

// Where that file is; only what a manifest names gets out.
std::optional<std::string> path_of(const tables::Snapshots& snapshots,
                                   const SnapshotQuestion& question) {
  for (const tables::SnapshotManifest& kept : snapshots.kept()) {
    const bool has = std::ranges::any_of(
        kept.files, [&](const tables::SnapshotFile& file) { return file.name == question.file; });
    if (kept.number == question.number && has) {
      return snapshots.folder_of(kept) + "/rows/" + question.file;
    }
  }
  return std::nullopt;
}

Result<std::string> read_piece(io::World& world, const std::string& path, std::uint64_t at,
                               std::size_t piece_bytes) {
  TRY(file, world.disk.open(path, io::Open::existing));
  std::string piece(piece_bytes, '\0');
  TRY(got, file->read(at, std::as_writable_bytes(std::span(piece))));
  piece.resize(got);
  return piece;
}

}  // namespace

void serve_replicas(rpc::Rpc& rpc, io::World& world, Replicas& replicas, std::size_t piece_bytes) {
  const auto find = [&replicas](PartitionId partition) -> Result<Replica*> {
    const auto found = replicas.all().find(partition);
    if (found == replicas.all().end() || found->second->partition() == nullptr) {
      return fail(Code::not_found, "this node has no replica of the partition");
    }
    return found->second.get();
  };
  rpc.serve(rpc::Verb::snapshot,
            [&world, find, piece_bytes](std::string_view bytes) -> Result<std::string> {
              TRY(question, wire::decode<SnapshotQuestion>(bytes));
              TRY(replica, find(question.partition));
              tables::Snapshots& snapshots = *replica->snapshots();
              if (!question.file.empty()) {
                const auto path = path_of(snapshots, question);
                if (!path)
                  return fail(Code::not_found, "the snapshot no longer exists on this node");
                snapshots.is_read(question.number);
                const std::size_t wanted =
                    question.bytes_max == 0 ? piece_bytes : question.bytes_max;
                return read_piece(world, *path, question.at, std::min(wanted, piece_bytes));
              }
              if (snapshots.kept().empty())
                return fail(Code::not_found, "this node has no snapshot of the partition");
              snapshots.is_read(snapshots.kept().back().number);
              return wire::encode(snapshots.kept().back());
            });
  rpc.serve(rpc::Verb::progress, [find](std::string_view bytes) -> Result<std::string> {
    TRY(question, wire::decode<cluster::ProgressRequest>(bytes));
    TRY(replica, find(question.partition));
    const processor::Partition& partition = *replica->partition();
    const Lsn wanted = question.checkpoint_wanted;
    if (partition.laid_down() < wanted && wanted <= partition.applied()) replica->checkpoint_soon();
    const Lsn fallback = replica->snapshots()->trim_point().value_or(Lsn(0));
    if (fallback < question.fallback_wanted && question.fallback_wanted <= partition.applied())
      replica->checkpoint_soon();
    if (question.wants_trim) replica->trim_soon();
    const auto log = replica->log();
    return wire::encode(
        cluster::ReplicaProgress{.applied = partition.applied(),
                                 .laid_down = partition.laid_down(),
                                 .leads = partition.leads(),
                                 .trimmed = log ? log->trim_point() : Lsn(),
                                 .inherited = log ? log->chain().loglets.back().base.prev() : Lsn(),
                                 .fallback = fallback});
  });
}

}  // namespace perdure::replica
