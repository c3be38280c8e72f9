#include "engine/node/rollback_watch.h"

#include <algorithm>

#include "engine/base/probe.h"
#include "engine/cluster/bootstrap.h"
#include "engine/cluster/loss_reports.h"
#include "engine/cluster/lost_records.h"
#include "engine/cluster/rollback_files.h"
#include "engine/metadata/metadata_update.h"
#include "engine/node/opening.h"
#include "engine/node/rooms.h"
#include "engine/replica/family.h"
#include "engine/wal/mark_loglet.h"
#include "engine/wal/storage_marker.h"

namespace perdure::node {
namespace {

using cluster::LostRecords;
using cluster::WriteMarks;

constexpr Duration publish_timeout = std::chrono::seconds(30);
constexpr Duration rollback_retry_pause = std::chrono::seconds(1);
// Of the end of a loglet, in search of a record that its leader has proposed.
constexpr std::size_t tail_records_read_max = 64;

// --- write marks ---------------------------------------------------------------------------------

cluster::StreamMarks marks_in(const cluster::Layout& layout, std::uint32_t first_stream,
                              std::uint32_t stream, const wal::Wal& wal) {
  cluster::StreamMarks found{
      .stream = first_stream + stream, .first_stream = first_stream, .streams = layout.streams};
  for (std::uint32_t number = 0; number <= found.stream; ++number) {
    const auto held = wal.find(wal::mark_loglet(number));
    if (held) found.held.raise({.stream = number, .count = held->trim_point.raw()});
  }
  return found;
}

cluster::StreamMarks marks_in(const Shard::Rooms& r, std::uint32_t stream, const wal::Wal& wal) {
  return marks_in(r.layout, r.first_stream, stream, wal);
}

std::string describe(const cluster::WriteMark& missing, const cluster::StreamMarks& stream) {
  return "the log in " + wal::stream_folder(missing.stream) + " ends at write mark " +
         std::to_string(stream.held.count_of(missing.stream)) + ", but had reached " +
         std::to_string(missing.count);
}

constexpr std::string_view metadata_went_back =
    "the metadata store has lost changes that it had acknowledged to ";

struct ShardMarks {
  std::vector<cluster::StreamMarks> streams;
  static constexpr auto fields = wire::list(wire::field(1, "streams", &ShardMarks::streams));
};

ShardMarks marks_of_shard(const Shard::Rooms& r) {
  ShardMarks marks;
  for (const auto& [stream, wal] : r.wals) marks.streams.push_back(marks_in(r, stream, *wal));
  return marks;
}

Result<void> compare_with_file(const cluster::StreamMarks& held, const WriteMarks& in_file) {
  const std::optional<cluster::WriteMark> missing = cluster::missing_mark(held, in_file);
  if (!missing) return {};
  PROBE("node.log_older_than_directory");
  return fail(Code::corrupt, describe(*missing, held) +
                                 ": one of its files is old, missing, cut short or damaged");
}

Result<void> refuse_if_outdated(Shard::Rooms& r, const cluster::StreamMarks& held,
                                const WriteMarks& known) {
  const std::optional<cluster::WriteMark> missing = cluster::missing_mark(held, known);
  if (!missing) return {};
  PROBE("node.log_older_than_cluster");
  return std::unexpected(cluster::refuse_directory(
      r.world.disk, "the data directory is an outdated copy: " + describe(*missing, held)));
}

Result<void> compare_with_published(Shard::Rooms& r,
                                    const std::vector<cluster::StreamMarks>& streams) {
  TRY(stored, r.metadata->get(cluster::write_marks_key(r.layout.node),
                              cluster::patience_of(r.world, r.known)));
  TRY(published, wire::decode<WriteMarks>(stored.value));
  for (const cluster::StreamMarks& held : streams) {
    TRY_VOID(refuse_if_outdated(r, held, published));
    if (!cluster::has_lost_marks(published, held)) continue;
    r.is_ahead_of_metadata = true;
    TRY_VOID(
        cluster::report_loss(r.world, *r.metadata,
                             std::string(metadata_went_back) + "node " + r.options.node_name +
                                 ": the data directory of a metadata node must be an old copy"));
  }
  return {};
}

// Stops the node if the metadata store has lost earlier marks, which this one would hide.
Result<void> publish_mark(Shard::Rooms& r, std::uint32_t stream, std::uint64_t count) {
  const cluster::WriteMark mark{.stream = r.first_stream + stream, .count = count};
  wal::Wal& wal = *r.wals.at(stream);
  TRY_VOID(wal.admit(0, wal::Admission::ordinary));
  TRY(position, wal.trim(wal::mark_loglet(mark.stream), Offset(count)));
  if (position == wal::Wal::later) return fail(Code::full, "the log has no space for a write mark");
  TRY_VOID(wal.wait_durable(position));
  (void)cluster::store_write_mark(r.world.disk, r.layout.storage_id, stream, mark);
  const cluster::StreamMarks held = marks_in(r, stream, wal);
  TRY_VOID(metadata::update<WriteMarks>(
      r.world, *r.metadata, cluster::write_marks_key(r.layout.node),
      r.world.clock.steady() + publish_timeout, [&](WriteMarks marks) -> Result<WriteMarks> {
        if (cluster::has_lost_marks(marks, held)) {
          const Error why{Code::failed,
                          std::string(metadata_went_back) + "this node; start it again"};
          r.failure_watch.failed(why);
          return std::unexpected(why);
        }
        marks.raise(mark);
        return marks;
      }));
  r.world.trace.event(io::Level::debug, "node.write_mark.published",
                      {{"stream", mark.stream}, {"count", count}});
  return {};
}

// Returns when it is cancelled, or when the disk has failed.
Result<void> keep_publishing_marks(Shard::Rooms& r, std::uint32_t stream) {
  while (r.state->nodes().features < wire::release_7)
    TRY_VOID(r.state->wait_for_nodes(r.state->nodes_version() + 1));
  io::Fibers& fibers = r.world.fibers;
  wal::Wal& wal = *r.wals.at(stream);
  // The last mark of the previous process may be unpublished. The next one stands for this start.
  const std::uint64_t inherited = marks_in(r, stream, wal).held.count_of(r.first_stream + stream);
  for (std::uint64_t count = std::max<std::uint64_t>(inherited, 1);; ++count) {
    const std::uint64_t records = wal.records_appended();
    while (!publish_mark(r, stream, count))
      TRY_VOID(fibers.sleep_until(fibers.now() + rollback_retry_pause));
    if (count == inherited) continue;
    TRY_VOID(fibers.sleep_until(fibers.now() + cluster::mark_interval(r.state->nodes())));
    while (wal.records_appended() == records) TRY_VOID(wal.wait_durable(wal.durable()));
  }
}

// --- records that the cluster has lost -----------------------------------------------------------

// A record that cannot be read proves nothing, so it ends the search.
std::optional<wire::SelfProducer> last_proposal(wal::Wal& wal, const wal::LogletState& held) {
  for (Offset at = held.last; at > held.trim_point && held.last - at < tail_records_read_max;
       at = at.prev()) {
    const auto stored = wal.read(held.loglet, at, at, 1);
    if (!stored) break;
    const Result<wire::Record> record = wire::decode<wire::Record>(stored->front().bytes);
    if (!record) break;
    if (const auto* leader = std::get_if<wire::SelfProducer>(&record->producer)) return *leader;
  }
  return std::nullopt;
}

// Reports what it finds.
Result<std::vector<LostRecords>> find_lost_records(Shard::Rooms& r) {
  std::vector<wal::LogletState> loglets;
  std::set<PartitionId> partitions;
  for (const auto& [stream, wal] : r.wals) {
    for (const wal::LogletState& held : wal->loglets()) {
      if (log::partition_of(held.loglet).raw() >= r.layout.partitions ||
          held.last == held.trim_point)
        continue;
      loglets.push_back(held);
      partitions.insert(log::partition_of(held.loglet));
    }
  }
  std::vector<LostRecords> lost;
  if (loglets.empty()) return lost;
  TRY(chains, r.chains->read({partitions.begin(), partitions.end()}));
  for (const wal::LogletState& held : loglets) {
    const PartitionId partition = log::partition_of(held.loglet);
    const log::Chain& chain =
        std::next(chains.begin(), std::distance(partitions.begin(), partitions.find(partition)))
            ->chain;
    if (cluster::is_within(chain, held.loglet, held.last)) continue;
    const auto leader = last_proposal(*r.wals.at(r.layout.stream_of(partition)), held);
    if (!leader) continue;
    const auto found = cluster::lost_records(chain, held.loglet, leader->epoch, leader->applied);
    if (!found) continue;
    lost.push_back(*found);
    TRY_VOID(cluster::report_loss(
        r.world, *r.metadata,
        "partition " + std::to_string(partition.raw()) +
            " has lost the acknowledged records from LSN " + std::to_string(found->first.raw()) +
            " to at least " + std::to_string(found->last.raw()) + ", which node " +
            r.options.node_name +
            " had stored: another node's data directory must be an old copy"));
  }
  return lost;
}

Result<bool> are_in_tables(Shard::Rooms& r, const LostRecords& lost) {
  const std::string name = replica::family_of(log::partition_of(lost.loglet));
  TRY(families, r.world.tables.list());
  if (std::ranges::count(families, name) == 0) return false;
  TRY(family, r.world.tables.open(name));
  TRY(bytes, family->get(tables::partition_row_key().str()));
  TRY(row, wire::decode<tables::PartitionRow>(bytes.value_or("")));
  return cluster::has_applied(lost, row.epoch, row.applied);
}

// A node that was cut off or frozen learns of the loss without a restart. It has applied the lost
// records in memory, so it needs one.
Result<void> watch_for_lost_records(Shard::Rooms& r) {
  for (std::uint64_t seen = r.state->plan_version();;) {
    TRY_VOID(r.state->wait_for_plan(seen + 1));
    seen = r.state->plan_version();
    for (const LostRecords& lost : find_lost_records(r).value_or(std::vector<LostRecords>())) {
      const auto replica = r.replicas->all().find(log::partition_of(lost.loglet));
      const processor::Partition* const partition =
          replica == r.replicas->all().end() ? nullptr : replica->second->partition();
      if (partition == nullptr ||
          !cluster::has_applied(lost, partition->epoch(), partition->applied()))
        continue;
      r.failure_watch.failed(
          {Code::failed,
           "this process has applied records that the cluster has lost; start it again"});
    }
  }
}

Result<void> watch_loss_reports(Shard::Rooms& r) {
  for (std::uint64_t seen = 0;;) {
    const auto newer = r.metadata->wait_newer(cluster::loss_reports_key, seen,
                                              r.world.clock.steady() + std::chrono::minutes(10));
    if (newer) {
      seen = newer->version;
      r.loss_reports =
          wire::decode<cluster::LossReports>(newer->value).value_or(cluster::LossReports()).reports;
    } else {
      TRY_VOID(r.world.fibers.sleep_until(r.world.fibers.now() + rollback_retry_pause));
    }
  }
}

}  // namespace

Result<std::unique_ptr<wal::Wal>> open_whole_stream(const io::World& world,
                                                    const cluster::Layout& layout,
                                                    std::uint32_t first_stream,
                                                    std::uint32_t stream,
                                                    const wal::Options& options) {
  TRY(known, cluster::read_write_marks(world.disk, layout.storage_id));
  wal::Options existing = options;
  existing.must_exist |= known.count_of(first_stream + stream) > 0;
  TRY(wal, wal::Wal::open(world.disk, world.fibers, world.trace, std::move(existing)));
  const Result<void> whole = compare_with_file(marks_in(layout, first_stream, stream, *wal), known);
  if (whole) return std::move(wal);
  wal->stop();
  return std::unexpected(whole.error());
}

Result<void> check_stream_is_whole(io::Disk& disk, const cluster::Layout& layout,
                                   std::uint32_t first_stream, std::uint32_t stream,
                                   const wal::Wal& wal) {
  TRY(known, cluster::read_write_marks(disk, layout.storage_id));
  return compare_with_file(marks_in(layout, first_stream, stream, wal), known);
}

std::string MarksAtStart::report_of(const Shard::Rooms& r) {
  return wire::encode(marks_of_shard(r));
}

void MarksAtStart::receive(std::string_view report) {
  const ShardMarks shard = wire::decode<ShardMarks>(report).value_or(ShardMarks());
  for (const cluster::StreamMarks& marks : shard.streams) streams_[marks.stream] = marks;
  received_.notify_all();
}

Result<std::vector<cluster::StreamMarks>> MarksAtStart::wait_for_all(const Shard::Rooms& r) {
  receive(report_of(r));
  while (streams_.size() < r.layout.streams) TRY_VOID(received_.wait());
  std::vector<cluster::StreamMarks> all;
  all.reserve(streams_.size());
  for (const auto& [stream, marks] : streams_) all.push_back(marks);
  return all;
}

Result<void> MarksAtStart::check(Shard::Rooms& r) {
  TRY(all, wait_for_all(r));
  TRY_VOID(compare_with_published(r, all));
  has_passed_ = true;
  return {};
}

Result<void> MarksAtStart::check_against(Shard::Rooms& r, const WriteMarks& known) {
  TRY(streams, wait_for_all(r));
  if (has_passed_) streams = marks_of_shard(r).streams;
  for (const cluster::StreamMarks& held : streams) TRY_VOID(refuse_if_outdated(r, held, known));
  return {};
}

Result<void> check_write_marks(Shard::Rooms& r) {
  return compare_with_published(r, marks_of_shard(r).streams);
}

Result<void> check_for_lost_records(Shard::Rooms& r) {
  if (r.state->is_alone() && !r.is_ahead_of_metadata) return {};
  Result<std::vector<LostRecords>> lost = find_lost_records(r);
  for (; !lost; lost = find_lost_records(r)) {
    if (lost.error().code == Code::corrupt) return std::unexpected(lost.error());
    TRY_VOID(r.world.fibers.sleep_until(r.world.fibers.now() + rollback_retry_pause));
  }
  if (r.is_ahead_of_metadata) return std::unexpected(cluster::refuse_other_history(r.world.disk));
  for (const LostRecords& records : *lost) {
    TRY(has_diverged, are_in_tables(r, records));
    if (!has_diverged) continue;
    return std::unexpected(cluster::refuse_directory(
        r.world.disk, "the tables of partition " +
                          std::to_string(log::partition_of(records.loglet).raw()) +
                          " contain acknowledged records that the cluster has lost"));
  }
  return {};
}

void start_rollback_watch(Shard::Rooms& r) {
  if (r.first()) r.errands.start("node.loss_reports", [&r] { (void)watch_loss_reports(r); });
  if (entry_of(r).is_stateless()) return;
  r.errands.start("node.lost_records", [&r] { (void)watch_for_lost_records(r); }, io::Stack::large);
  for (const auto& [stream, wal] : r.wals) {
    r.errands.start("node.write_marks", [&r, stream] { (void)keep_publishing_marks(r, stream); });
  }
}

}  // namespace perdure::node
