#include "engine/backup/rebuild.h"

#include <span>

#include "engine/backup/message_recorder.h"
#include "engine/base/bytes.h"
#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/base/probe.h"
#include "engine/io/disk.h"
#include "engine/io/trace.h"
#include "engine/processor/partition.h"
#include "engine/tables/rows.h"
#include "engine/wire/compression.h"

namespace perdure::backup {
namespace {

constexpr std::string_view scratch_prefix = "rebuild-";
constexpr std::size_t batch_bytes = 64u << 10;       // applied in one turn
constexpr std::uint64_t dirty_bytes_max = 8u << 20;  // between two checkpoints

Result<void> remove_scratch(io::World& world, PartitionId id) {
  Result<void> removed = world.disk.remove_folder(scratch_of(id));
  if (!removed && removed.error().code != Code::not_found) return removed;
  return world.tables.drop(scratch_of(id));
}

// A partition calls these only while it leads, and the scratch partition never does.
class NeverLeads final : public processor::Handlers, public processor::Outbound {
 public:
  void start(PartitionId, const wire::InvocationId&) override { UNREACHABLE(); }
  void stored(const wire::InvocationId&, std::uint32_t, std::string_view) override {
    UNREACHABLE();
  }
  void stop(const wire::InvocationId&) override { UNREACHABLE(); }
  bool ask_to_pause(const wire::InvocationId&) override { UNREACHABLE(); }
  void take_pause_back(const wire::InvocationId&) override { UNREACHABLE(); }
  void applied(const wire::InvocationId&) override { UNREACHABLE(); }
  void drop_partition(PartitionId) override { UNREACHABLE(); }
  Result<void> deliver(PartitionId, const std::string&) override { UNREACHABLE(); }
};

Result<void> check_space(const RebuildTarget& target, std::uint64_t bytes) {
  if (!target.fits || target.fits(bytes)) return {};
  PROBE("backup.rebuild_lacks_space");
  return fail(Code::full, "the disk has no space for another " + std::to_string(bytes) + " bytes");
}

Result<Lsn> checkpoint(processor::Partition& partition, const RebuildTarget& target) {
  TRY_VOID(check_space(target, partition.dirt().dirty_bytes));
  return partition.checkpoint();
}

Result<void> import_snapshot(io::World& world, PartitionId id, Source& source, std::size_t index) {
  tables::Snapshots staging(world.disk, world.trace, id, scratch_of(id));
  TRY_VOID(staging.open());
  TRY_VOID(source.fetch(index, staging));
  const auto imported = staging.restore(world.tables, scratch_of(id));
  if (imported) return {};
  const bool is_damaged = imported.error().code == Code::not_found;
  return fail(is_damaged ? Code::corrupt : imported.error().code, imported.error().detail);
}

// Returns the LSN of the base that the scratch tables now have.
Result<Lsn> import_base(io::World& world, PartitionId id, Source& source,
                        const RebuildTarget& target) {
  const std::vector<Lsn> bases = source.bases();
  std::optional<Error> first_error;
  for (std::size_t i = 0; i < bases.size(); ++i) {
    if (target.through && bases[i] > *target.through) continue;
    TRY_VOID(remove_scratch(world, id));
    if (bases[i] == Lsn(0)) return Lsn(0);
    TRY_VOID(check_space(target, source.bytes_of(i)));
    const Result<void> imported = import_snapshot(world, id, source, i);
    if (imported) return bases[i];
    if (imported.error().code != Code::corrupt) return std::unexpected(imported.error());
    world.trace.event(
        io::Level::warn, "backup.snapshot.damaged",
        {{"partition", id.raw()}, {"lsn", bases[i].raw()}, {"why", imported.error().detail}});
    if (!first_error) first_error = imported.error();
  }
  return fail(Code::corrupt,
              "no snapshot is intact" + (first_error ? ": " + first_error->detail : ""));
}

Result<void> replay(io::World& world, processor::Partition& partition, Source& source,
                    const RebuildTarget& target) {
  const std::optional<Lsn> through = target.through;
  while (!through || partition.applied() < *through) {
    TRY(records, source.read(partition.applied().next()));
    if (records.empty() && !through) break;
    if (records.empty()) {
      return fail(Code::corrupt, "the log records after LSN " +
                                     std::to_string(partition.applied().raw()) + " are missing");
    }
    if (through && records.back().first > *through) records.resize(*through - partition.applied());
    for (std::span<const Source::Records::value_type> rest = records; !rest.empty();) {
      std::size_t count = 0;
      for (std::size_t bytes = 0;
           count < rest.size() && bytes < knob("backup.rebuild_batch_bytes", batch_bytes);
           ++count) {
        bytes += wire::uncompressed_size(rest[count].second);
      }
      TRY_VOID(partition.follow(rest.first(count)));
      rest = rest.subspan(count);
      if (partition.dirt().dirty_bytes >= knob("backup.rebuild_dirty_bytes", dirty_bytes_max))
        TRY_VOID(checkpoint(partition, target));
      TRY_VOID(world.fibers.sleep_until(world.fibers.now()));
    }
  }
  return {};
}

Result<Rebuilt> rebuild_in_scratch(io::World& world, const processor::Owner& owner, Source& source,
                                   const RebuildTarget& target, tables::Snapshots& into) {
  TRY(base, import_base(world, owner.partition, source, target));
  TRY(family, world.tables.open(scratch_of(owner.partition)));
  tables::Store store(world.fibers, *family);
  NeverLeads nobody;
  processor::Partition partition(
      {.world = world, .owner = owner, .store = store, .handlers = nobody, .outbound = nobody}, {});
  TRY_VOID(partition.open_tables());
  if (partition.applied() != base) {
    return fail(Code::corrupt, "the snapshot of LSN " + std::to_string(base.raw()) +
                                   " contains LSN " + std::to_string(partition.applied().raw()));
  }
  MessageRecorder recorder(store);
  if (target.record_messages) TRY_VOID(recorder.load_earlier_messages());
  std::optional<WallTime> last_record;
  partition.observe([&](Lsn lsn, const wire::Record& record, const processor::Changes& changes) {
    last_record = record.at;
    if (target.record_messages) recorder.applied(lsn, record, changes);
  });
  TRY_VOID(replay(world, partition, source, target));
  for (const auto& [sender, seq] : target.received) {
    std::string mark;
    put_be(mark, seq);
    store.put(tables::source_key(sender), std::move(mark));
  }
  TRY_VOID(checkpoint(partition, target));
  TRY_VOID(save_snapshots(*family, partition.applied(), into));
  return Rebuilt{.applied = partition.applied(),
                 .epoch = partition.epoch(),
                 .last_record = last_record,
                 .timeline = recorder.timeline()};
}

Result<Rebuilt> save_empty(io::World& world, const processor::Owner& owner,
                           tables::Snapshots& into) {
  TRY_VOID(remove_scratch(world, owner.partition));
  TRY(family, world.tables.open(scratch_of(owner.partition)));
  const Lsn applied(1);
  const std::string key = tables::partition_row_key().str();
  const std::string row = wire::encode(tables::PartitionRow{
      .applied = applied, .partition = owner.partition, .partitions = owner.partitions});
  TRY_VOID(family->ingest({.erase_ranges = {}, .changes = {{.key = key, .value = row}}}));
  TRY_VOID(save_snapshots(*family, applied, into));
  return Rebuilt{.applied = applied, .timeline = {.first = applied, .last = applied, .lost = true}};
}

Result<Rebuilt> finish(io::World& world, PartitionId id, Result<Rebuilt> rebuilt) {
  const Result<void> removed = remove_scratch(world, id);
  if (rebuilt && !removed) return std::unexpected(removed.error());
  if (!rebuilt) {
    rebuilt.error().detail.insert(0, "partition " + std::to_string(id.raw()) + ": ");
  }
  return rebuilt;
}

}  // namespace

std::string scratch_of(PartitionId id) {
  return std::string(scratch_prefix) + std::to_string(id.raw());
}

Result<void> save_snapshots(io::Family& family, Lsn applied, tables::Snapshots& into) {
  TRY_VOID(into.take_replacing_all(family, applied));
  TRY_VOID(into.take(family, applied));
  return {};
}

Result<Rebuilt> rebuild(io::World& world, const processor::Owner& owner, Source& source,
                        const RebuildTarget& target, tables::Snapshots& into) {
  return finish(world, owner.partition, rebuild_in_scratch(world, owner, source, target, into));
}

Result<Rebuilt> rebuild_empty(io::World& world, const processor::Owner& owner,
                              tables::Snapshots& into) {
  return finish(world, owner.partition, save_empty(world, owner, into));
}

Result<void> remove_leftovers(io::World& world, const std::function<bool(PartitionId)>& is_chosen) {
  TRY(names, world.disk.list(""));
  TRY(families, world.tables.list());
  names.insert(names.end(), families.begin(), families.end());
  for (const std::string_view name : names) {
    if (!name.starts_with(scratch_prefix)) continue;
    const std::optional<std::uint64_t> number = number_in(name.substr(scratch_prefix.size()));
    if (number && is_chosen(PartitionId(*number)))
      TRY_VOID(remove_scratch(world, PartitionId(*number)));
  }
  return {};
}

}  // namespace perdure::backup
