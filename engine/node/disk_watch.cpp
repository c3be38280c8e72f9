#include "engine/node/disk_watch.h"

#include "engine/node/rooms.h"
#include "engine/ops/cluster_view.h"

namespace perdure::node {
namespace {

using cluster::DiskLevel;

constexpr Duration idle_disk_poll = std::chrono::minutes(1);
constexpr Duration first_shard_timeout = std::chrono::seconds(5);

void log_disk_level(io::Trace& trace, DiskLevel before, const cluster::DiskSpace& space) {
  const DiskLevel level = space.report.level;
  if (level == before) return;
  const std::initializer_list<io::Field> fields = {{"free_bytes", space.free_bytes},
                                                   {"reserve_bytes", space.reserve_bytes}};
  const io::Level severity = level > before ? io::Level::warn : io::Level::info;
  switch (level) {
    case DiskLevel::ok: return trace.event(severity, "node.disk.ok", fields);
    case DiskLevel::low: return trace.event(severity, "node.disk.low", fields);
    case DiskLevel::full: return trace.event(severity, "node.disk.full", fields);
    case DiskLevel::critical: return trace.event(severity, "node.disk.critical", fields);
  }
}

}  // namespace

DiskWatch::DiskWatch(Shard::Rooms& shard)
    : r_(shard),
      shards_(shard.layout.shards),
      ballast_(shard.world),
      written_(shard.world.fibers) {}

void DiskWatch::start() {
  if (r_.first()) {
    r_.rpc.serve_long(
        rpc::Verb::disk_space,
        [this](std::string_view bytes, const rpc::Asker& caller) -> Result<std::string> {
          if (caller.connection != 0)
            return fail(Code::invalid, "only this node's shards use its disk");
          TRY(use, wire::decode<cluster::DiskUse>(bytes));
          TRY(space, assess(caller.shard.shard, use));
          return wire::encode(space);
        });
  }
  r_.state->on_change([this] { note_write(); });
  measure();
  r_.errands.start("node.disk_watch", [this] { run(); });
}

Instant DiskWatch::now() const { return r_.world.fibers.now(); }

void DiskWatch::run() {
  io::Fibers& fibers = r_.world.fibers;
  while (fibers.sleep_until(fibers.now() + r_.state->disk().poll_interval())) {
    if (!has_written_ && r_.state->is_alone() && !r_.state->disk().is_tight) {
      const Result<void> woken = written_.wait(fibers.now() + idle_disk_poll);
      if (!woken && woken.error().code == Code::cancelled) return;
    }
    has_written_ = false;
    measure();
  }
}

void DiskWatch::measure() {
  const Result<cluster::DiskSpace> space = r_.first() ? assess(0, own_use()) : ask_first_shard();
  if (space && !r_.first()) apply(*space);
}

cluster::DiskUse DiskWatch::own_use() {
  const std::uint64_t failed = r_.checkpointer->failed_checkpoints();
  cluster::DiskUse use{.has_write_errors = std::exchange(failed_checkpoints_, failed) != failed};
  for (const auto& [stream, wal] : r_.wals) {
    const bool is_at_limit =
        wal->disk_bytes() + r_.options.segment_bytes > r_.options.log_bytes_max;
    if (wal->cannot_create_segment() && !is_at_limit) use.has_write_errors = true;
    use.stored_bytes += wal->disk_bytes();
    use.log_bytes += wal->live_bytes();
  }
  for (const ops::PartitionView& replica : ops::partition_views(*r_.replicas)) {
    const tables::Dirt dirt = r_.replicas->all().at(PartitionId(replica.id))->partition()->dirt();
    use.dirty_bytes += dirt.dirty_bytes + dirt.frozen_bytes;
    use.stored_bytes += replica.table_bytes;
    use.largest_replica_bytes = std::max(use.largest_replica_bytes, replica.table_bytes);
  }
  return use;
}

Result<cluster::DiskSpace> DiskWatch::assess(std::uint32_t shard, const cluster::DiskUse& use) {
  const io::Counted counted(assessing_);
  shards_.at(shard) = use;
  TRY(free_bytes, r_.world.disk.bytes_free());
  const cluster::DiskSpace space =
      ballast_.assess({.free_bytes = free_bytes,
                       .shards = shards_,
                       .small_segment_bytes = std::min<std::uint64_t>(
                           wal::Options().first_segment_bytes, r_.options.segment_bytes),
                       .whole_segment_bytes = r_.options.segment_bytes,
                       .level = r_.state->disk().report.level});
  shards_.at(shard).has_write_errors = false;
  log_disk_level(r_.world.trace, r_.state->disk().report.level, space);
  r_.pulse->set_disk(space.report);
  apply(space);
  return space;
}

Result<cluster::DiskSpace> DiskWatch::ask_first_shard() {
  TRY(bytes, r_.rpc.ask({.node = NodeId(0), .shard = 0}, rpc::Verb::disk_space,
                        wire::encode(own_use()), r_.world.clock.steady() + first_shard_timeout));
  return wire::decode<cluster::DiskSpace>(bytes);
}

void DiskWatch::apply(const cluster::DiskSpace& space) {
  if (r_.stopped) return;
  std::uint64_t log_bytes = 0;
  for (const auto& [stream, wal] : r_.wals) {
    wal->share_disk(space.is_tight, space.dirty_bytes + space.floor_bytes / 2, space.is_full());
    log_bytes += wal->live_bytes();
  }
  using Pressure = replica::Checkpointer::Pressure;
  Pressure pressure = Pressure::none;
  if (log_bytes * r_.layout.shards > space.bytes_until_full() / 4) pressure = Pressure::trim;
  if (space.report.level >= DiskLevel::low) pressure = Pressure::reclaim;
  if (!space.is_tight) pressure = Pressure::none;
  // Another node may store the log of this shard's partitions, and cannot trim it by itself.
  if (r_.state->is_log_short_of_space() && !r_.state->is_alone())
    pressure = std::max(pressure, Pressure::trim);
  r_.checkpointer->set_pressure(pressure);
  r_.state->set_disk(space);
  r_.handlers->note_disk_measured();
}

}  // namespace perdure::node
