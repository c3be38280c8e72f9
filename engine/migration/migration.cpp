#include "engine/migration/migration.h"

#include "engine/backup/rebuild.h"
#include "engine/backup/seed.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"
#include "engine/migration/exporter.h"
#include "engine/migration/importer.h"
#include "engine/migration/messages.h"
#include "engine/migration/parts.h"

namespace perdure::migration {
namespace {

constexpr Duration import_progress_every = std::chrono::seconds(2);

class Import {
 public:
  using Items = std::function<Result<void>(const Sink&)>;

  // `source` is empty unless the items come from this directory.
  Import(io::World& world, const Shape& shape, backup::Seed source = {})
      : world_(world), shape_(shape), source_(std::move(source)) {}

  Result<void> run(const Items& items) {
    world_.trace.event(io::Level::info, "migration.import.started",
                       {{"partitions", shape_.partitions}});
    Result<void> done = fill(items);
    if (done) done = backup::remove_leftovers(world_, [](PartitionId) { return true; });
    if (!done) {
      (void)backup::discard_restore(world_);  // The next start repeats this.
      return done;
    }
    world_.trace.event(io::Level::info, "migration.import.done",
                       {{"items", items_}, {"omissions", omissions_}});
    return {};
  }

  void set_progress(std::size_t done, std::size_t all) { percent_ = 100 * done / all; }

 private:
  Result<void> fill(const Items& items) {
    ScratchTables scratch(world_);
    TRY_VOID(scratch.open(shape_.partitions, /*first=*/source_.cut.size()));
    Importer importer(scratch, shape_.payload_bytes_min);
    TRY_VOID(items([&](Item item) {
      report(item);
      return importer.add(std::move(item));
    }));
    if (!importer.has_ended())
      return fail(Code::corrupt,
                  "the export is truncated: no 'end' follows item " + std::to_string(items_));
    world_.trace.event(io::Level::info, "migration.import.read",
                       {{"items", items_}, {"lsn", importer.applied().raw()}});
    for (std::uint64_t p = 0; p < shape_.partitions; ++p) {
      tables::Snapshots snapshots(world_.disk, world_.trace, PartitionId(p));
      TRY_VOID(snapshots.open());
      TRY_VOID(
          backup::save_snapshots(scratch.family(PartitionId(p)), importer.applied(), snapshots));
    }
    return backup::save_seed(world_, {.cut = backup::Cut(shape_.partitions, importer.applied()),
                                      .epochs = std::vector<Epoch>(shape_.partitions),
                                      .schema = wire::encode(importer.schema()),
                                      .origin = source_.origin});
  }

  void report(const Item& item) {
    ++items_;
    if (const auto* omission = std::get_if<Omission>(&item)) {
      ++omissions_;
      world_.trace.event(io::Level::warn, "migration.import.omission",
                         {{"id", omission->id}, {"why", omission->why}});
    }
    // Invocations are most of the work, and come partition by partition.
    const auto* const invocation = std::get_if<Invocation>(&item);
    if (invocation != nullptr && !source_.cut.empty())
      set_progress(wire::partition_of(invocation->id.partition_key, source_.cut.size()).raw(),
                   source_.cut.size());
    if (world_.fibers.now() < reported_ + import_progress_every) return;
    reported_ = world_.fibers.now();
    world_.trace.event(io::Level::info, "migration.import.progress",
                       {{"items", items_}, {"percent", percent_}});
  }

  io::World& world_;
  const Shape shape_;
  const backup::Seed source_;
  std::uint64_t items_ = 0, omissions_ = 0, percent_ = 0;
  Instant reported_ = world_.fibers.now();
};

}  // namespace

Result<void> export_restored(io::World& world, const Sink& sink) {
  TRY(seed, backup::load_seed(world));
  TRY(schema, wire::decode<wire::Schema>(seed.schema));
  for (std::uint64_t p = 0; p < seed.cut.size(); ++p) {
    const PartitionId id(p);
    tables::Snapshots snapshots(world.disk, world.trace, id);
    TRY_VOID(snapshots.open());
    TRY_VOID(snapshots.restore(world.tables, backup::scratch_of(id)));
    TRY_VOID(tables::Snapshots(world.disk, world.trace, id).remove_all());
  }
  ScratchTables scratch(world);
  TRY_VOID(scratch.open(seed.cut.size()));
  const WallTime at = seed.at != WallTime() ? seed.at : world.clock.wall();
  TRY_VOID(deliver_messages(scratch, at));
  return export_rows(scratch, std::move(schema), at, sink);
}

Result<void> import_export(io::World& world, io::Objects& bucket, const Shape& shape) {
  TRY_VOID(backup::begin_restore(world));
  Import job(world, shape);
  return job.run([&](const Sink& sink) {
    return read_parts(bucket, world.fibers, sink, std::bind_front(&Import::set_progress, &job));
  });
}

Result<void> repartition_restored(io::World& world, const Shape& shape) {
  TRY(seed, backup::load_seed(world));
  if (seed.cut.size() == shape.partitions) return {};
  return Import(world, shape, std::move(seed)).run([&world](const Sink& sink) {
    return export_restored(world, sink);
  });
}

}  // namespace perdure::migration
