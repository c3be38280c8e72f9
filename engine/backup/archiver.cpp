#include "engine/backup/archiver.h"

#include <algorithm>
#include <utility>

#include "engine/backup/bucket_source.h"
#include "engine/backup/rebuild.h"
#include "engine/base/knob.h"
#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/io/random.h"
#include "engine/io/trace.h"

namespace perdure::backup {
namespace {

constexpr Duration archiver_timeout = std::chrono::seconds(10);  // of a request to the bucket
constexpr Duration window_lifetime = std::chrono::seconds(5);
constexpr Duration snapshot_retry_pause = std::chrono::seconds(5);
constexpr std::size_t log_uploads_max = 8;  // at a time, each with one segment in memory
constexpr std::size_t log_read_bytes = 256u << 10;

std::unexpected<Error> not_the_leader() {
  return fail(Code::retry_elsewhere, "the node is not its leader");
}

}  // namespace

Archiver::Archiver(const Parts& parts)
    : parts_(parts),
      keys_(parts.layout.fingerprint),
      repository_(parts.bucket, parts.world.fibers, archiver_timeout),
      throttle_(parts.world.fibers,
                (parts.options.snapshot_bytes_per_second + parts.layout.shards - 1) /
                    parts.layout.shards),
      requested_(parts.world.fibers),
      group_(parts.world.fibers) {}

Archiver::~Archiver() = default;

void Archiver::start(const replica::Replicas& replicas) {
  replicas_ = &replicas;
  parts_.rpc.serve(rpc::Verb::backup_leader,
                   [this](std::string_view bytes) { return serve(bytes); });
  group_.start("backup.snapshots", [this] { upload_snapshots(); }, io::Stack::large);
}

void Archiver::stop() {
  if (snapshot_group_) snapshot_group_->cancel();
  group_.stop();
}

replica::Replica* Archiver::leader_of(PartitionId id) const {
  const auto found = replicas_->all().find(id);
  if (found == replicas_->all().end()) return nullptr;
  replica::Replica& replica = *found->second;
  const bool leads =
      replica.partition() != nullptr && replica.partition()->leads() && replica.log();
  return leads ? &replica : nullptr;
}

void Archiver::failed(PartitionId id, std::string_view event, const Error& why,
                      std::string& last_error) {
  parts_.world.trace.count("backup.errors");
  if (std::exchange(last_error, why.detail) == why.detail) return;
  parts_.world.trace.event(io::Level::warn, event, {{"partition", id.raw()}, {"why", why.detail}});
}

// --- requests of the coordinator -----------------------------------------------------------------

Result<std::string> Archiver::serve(std::string_view bytes) {
  TRY(request, wire::decode<LeaderRequest>(bytes));
  TRY_VOID(adopt_catalog(request.catalog_id));
  const replica::Replica* const leader = leader_of(request.partition);
  if (leader == nullptr) return not_the_leader();
  processor::Partition& partition = *leader->use_partition();
  PartitionState& here = partitions_[request.partition];
  learn(request, here, partition.epoch());

  LeaderResponse response{.applied = partition.applied(),
                          .loglet = leader->log()->chain().loglets.back().id};
  if (request.step == LeaderStep::open) {
    response.window = open_window(request.partition, here, partition);
  } else if (Result<Timeline> closed = close_window(request.window, here, partition)) {
    response.timeline = std::move(*closed);
  } else if (request.step == LeaderStep::close) {
    return std::unexpected(closed.error());
  }
  if (here.state.uploaded().through < here.state.target() && !here.uploads_log) {
    here.uploads_log = true;
    log_queue_.push_back(request.partition);
    start_log_uploads();
  }
  requested_.notify_all();
  response.uploaded = here.state.uploaded();
  if (snapshot_of_ == request.partition) response.snapshot_bytes_left = here.upload->bytes_left();
  const std::string hung = repository_.why_hung();
  response.log_error = hung.empty() ? here.log_error : hung;
  response.snapshot_error = hung.empty() ? here.snapshot_error : hung;
  return wire::encode(response);
}

// Uploads are useless unless this node writes to the same bucket as the coordinator.
Result<void> Archiver::adopt_catalog(std::uint64_t id) {
  if (id == catalog_id_) return {};
  const Result<StoredCatalog> stored = repository_.catalog(parts_.layout.fingerprint);
  if (!stored && stored.error().code != Code::not_found) return std::unexpected(stored.error());
  if (!stored || stored->catalog.id != id) {
    return fail(Code::conflict,
                "its bucket does not have the coordinator's catalog; give every node the same "
                "--snapshot-destination");
  }
  if (std::exchange(catalog_id_, id) == id) return {};  // another request got here first
  for (auto& [partition, here] : partitions_) here.state = {};
  return {};
}

void Archiver::learn(const LeaderRequest& request, PartitionState& here, Epoch epoch) {
  const Lsn archived = here.state.archived();
  const std::optional<SnapshotRef> snapshot = here.state.newest_snapshot();
  here.state.learn(request);
  if (here.state.archived() != archived || here.state.newest_snapshot() != snapshot) {
    trim_again(request.partition, here);
  }
  here.covered_until = parts_.world.clock.steady() - request.age;
  here.told_in = epoch;
}

// The last checkpoint may have trimmed less than it could now, and there may be no next one.
void Archiver::trim_again(PartitionId id, PartitionState& here) {
  const auto replica = replicas_->all().at(id);
  const Lsn unneeded = replica->snapshots()->trim_point().value_or(Lsn(0));
  if (unneeded <= replica->log()->trim_point() || std::exchange(here.trims, true)) return;
  group_.start("backup.trim", [this, replica, unneeded, &here] {
    if (const Result<void> trimmed = replica->trim(unneeded); !trimmed) {
      parts_.world.trace.event(
          io::Level::info, "node.replica.not_trimmed",
          {{"partition", replica->id().raw()}, {"why", trimmed.error().detail}});
    }
    here.trims = false;
  });
}

std::uint64_t Archiver::open_window(PartitionId id, PartitionState& here,
                                    processor::Partition& partition) {
  const Instant expires = parts_.world.clock.steady() + window_lifetime;
  here.window.emplace(Window{.id = parts_.world.random.draw("backup.window") | 1,
                             .epoch = partition.epoch(),
                             .expires = expires,
                             .recorder = MessageRecorder(partition.store())});
  partition.hold_outbox_truncation(expires);
  partition.observe([this, id](Lsn lsn, const auto& record, const auto& changes) {
    std::optional<Window>& window = partitions_.at(id).window;
    if (window && parts_.world.clock.steady() >= window->expires) window.reset();
    if (window) window->recorder.applied(lsn, record, changes);
  });
  return here.window->id;
}

// Ends any window. It has a result only if this leader held truncation for all of it.
Result<Timeline> Archiver::close_window(std::uint64_t id, PartitionState& here,
                                        processor::Partition& partition) {
  const std::optional<Window> window = std::move(here.window);
  here.window.reset();
  partition.observe(nullptr);
  partition.hold_outbox_truncation(Instant());
  if (!window || window->id != id || window->epoch != partition.epoch() ||
      parts_.world.clock.steady() >= window->expires) {
    return fail(Code::retry_later, "its leader changed or was slow to respond");
  }
  CHECK(window->recorder.timeline().last == partition.applied());
  return window->recorder.timeline();
}

// --- the log -------------------------------------------------------------------------------------

void Archiver::start_log_uploads() {
  for (; log_uploads_ < knob("backup.log_uploads_max", log_uploads_max) && !log_queue_.empty();
       log_queue_.pop_front()) {
    ++log_uploads_;
    const auto upload = [this, id = log_queue_.front()] {
      PartitionState& here = partitions_.at(id);
      const Result<void> done = upload_segment(id, here);
      --log_uploads_;
      if (!done && done.error().code == Code::cancelled) return;
      if (done) {
        here.log_error.clear();
      } else if (done.error().code != Code::retry_elsewhere) {
        failed(id, "backup.log.failed", done.error(), here.log_error);
      }
      // After an error, the coordinator's next request starts the next attempt.
      here.uploads_log = done && here.state.uploaded().through < here.state.target();
      if (here.uploads_log) log_queue_.push_back(id);
      start_log_uploads();
    };
    group_.start("backup.log", upload, io::Stack::large);
  }
}

Result<void> Archiver::upload_segment(PartitionId id, PartitionState& here) {
  const replica::Replica* const leader = leader_of(id);
  if (leader == nullptr) return not_the_leader();
  const auto log = leader->log();
  const std::uint64_t catalog_id = catalog_id_;
  const Lsn first = here.state.uploaded().through.next(), target = here.state.target();
  SegmentBody body;
  std::size_t bytes = 0;
  Lsn next = first;
  while (next <= target && bytes < parts_.options.segment_bytes) {
    auto records = log->read(next, std::min(knob("backup.log_read_bytes", log_read_bytes),
                                            parts_.options.segment_bytes));
    if (!records && records.error().code == Code::not_found) return skip_trimmed(id, here);
    if (!records) return std::unexpected(records.error());
    if (records->empty()) return not_the_leader();  // a successor committed the target
    for (auto& [lsn, record] : *records) {
      if (lsn > target) break;
      CHECK(lsn == next);
      next = next.next();
      bytes += record.size();
      body.records.push_back(std::move(record));
    }
    parts_.world.fibers.yield();
  }
  if (body.records.empty()) return {};
  const Segment segment{.first = first, .last = next.prev()};
  CHECK(segment.last <= target);
  CHECK(segment.last <= log->committed());
  CHECK(segment.first + body.records.size() == next);
  const std::string encoded = wire::encode(std::exchange(body, {}));
  TRY_VOID(repository_.put(keys_.segment(id, segment), encoded));
  if (catalog_id == catalog_id_) here.state.log_uploaded(segment.first, segment.last, bytes);
  parts_.world.trace.count("backup.log_bytes", bytes);
  parts_.world.trace.event(
      io::Level::debug, "backup.log.uploaded",
      {{"partition", id.raw()}, {"first", segment.first.raw()}, {"last", segment.last.raw()}});
  return {};
}

Result<void> Archiver::skip_trimmed(PartitionId id, PartitionState& here) {
  // A coordinator with an old copy of the catalog asks for records that are archived already.
  const Lsn missing = here.state.uploaded().through.next();
  const Result<StoredCatalog> stored = repository_.catalog(parts_.layout.fingerprint);
  if (!stored && stored.error().code != Code::not_found) return std::unexpected(stored.error());
  if (stored && stored->catalog.id == catalog_id_) {
    here.state.learn_archived(stored->catalog.archived(id));
  }
  if (here.state.uploaded().through >= missing) {
    PROBE("backup.trimmed_records_were_archived");
    return {};
  }

  const replica::Replica* const leader = leader_of(id);
  if (leader == nullptr) return not_the_leader();
  const auto& kept = leader->snapshots()->kept();
  const Lsn needed = std::max(leader->log()->trim_point(), here.state.uploaded().through.next());
  if (kept.empty() || kept.back().applied < needed) {
    parts_.checkpointer.ask(id);
    return fail(Code::retry_later, "the log was trimmed before it was archived; taking a snapshot");
  }
  here.state.log_trimmed(kept.back().applied);
  parts_.world.trace.event(io::Level::info, "backup.log.skipped",
                           {{"partition", id.raw()}, {"through", kept.back().applied.raw()}});
  return {};
}

// --- snapshots -----------------------------------------------------------------------------------

// One at a time, which bounds their memory and lets each finish soon.
void Archiver::upload_snapshots() {
  while (requested_.wait()) {
    for (auto& [id, here] : partitions_) {
      const Result<void> done = upload_snapshot_if_due(id, here);
      if (group_.cancelled()) return;
      if (done || done.error().code == Code::cancelled) continue;
      // Once another leader's snapshot has taken its place, cleanup deletes this one's files.
      if (leader_of(id) == nullptr ||
          (here.upload && here.upload->predecessor() != here.state.newest_snapshot())) {
        PROBE("backup.superseded_upload_failed");
        continue;
      }
      failed(id, "backup.snapshot.failed", done.error(), here.snapshot_error);
      here.retry_snapshot_at = parts_.world.clock.steady() + snapshot_retry_pause;
    }
  }
}

Result<void> Archiver::upload_snapshot_if_due(PartitionId id, PartitionState& here) {
  const replica::Replica* const leader = leader_of(id);
  if (leader == nullptr || parts_.world.clock.steady() < here.retry_snapshot_at) return {};
  const auto plan = here.state.snapshot_due(leader->partition()->applied(),
                                            {.now = parts_.world.clock.wall(),
                                             .every = parts_.options.snapshot_every,
                                             .log_bytes = parts_.options.snapshot_log_bytes});
  if (!plan) {
    here.snapshot_error.clear();
    return {};
  }
  const auto snapshots = leader->use_snapshots();
  if (snapshots->kept().empty() || snapshots->kept().back().applied < plan->at_least) {
    parts_.checkpointer.ask(id);
    return {};
  }
  if (!here.upload || here.upload_catalog_id != catalog_id_ ||
      here.upload->predecessor() != here.state.newest_snapshot() ||
      here.upload->is_full() != plan->full) {
    here.upload_catalog_id = catalog_id_;
    here.upload = std::make_unique<SnapshotUpload>(SnapshotUpload::Parts{.world = parts_.world,
                                                                         .repository = repository_,
                                                                         .throttle = throttle_,
                                                                         .keys = keys_,
                                                                         .partition = id},
                                                   here.state.newest_snapshot(), plan->full);
  }
  TRY(snapshot, run_upload(id, *here.upload, *snapshots));
  if (here.upload_catalog_id == catalog_id_) here.state.snapshot_uploaded(snapshot);
  here.snapshot_error.clear();
  parts_.world.trace.count("backup.snapshots");
  parts_.world.trace.event(
      io::Level::info, "backup.snapshot.uploaded",
      {{"partition", id.raw()}, {"lsn", snapshot.lsn.raw()}, {"bytes", snapshot.bytes}});
  return {};
}

// In a group of its own, so that closing() can cancel it.
Result<SnapshotRef> Archiver::run_upload(PartitionId id, SnapshotUpload& upload,
                                         tables::Snapshots& snapshots) {
  const tables::SnapshotManifest local = snapshots.kept().back();
  const std::string folder = snapshots.folder_of(local);
  Result<SnapshotRef> result = fail(Code::cancelled, "the upload was cancelled");
  snapshots.pin(folder);
  snapshot_of_ = id;
  snapshot_group_.emplace(parts_.world.fibers);
  snapshot_group_->start(
      "backup.snapshot", [&] { result = upload.run(local, folder + "/rows"); }, io::Stack::large);
  snapshot_group_->join();
  snapshot_group_.reset();
  snapshot_of_.reset();
  snapshots.unpin(folder);
  return result;
}

// --- for replicas and gauges ---------------------------------------------------------------------

void Archiver::closing(PartitionId id) {
  if (snapshot_of_ == id) snapshot_group_->cancel();
  if (const auto found = partitions_.find(id); found != partitions_.end()) {
    found->second.window.reset();
  }
}

replica::Archive::Limits Archiver::trim_limits(PartitionId id, std::uint64_t log_bytes) const {
  Limits limits{.archived = Lsn(0), .snapshot = Lsn(0)};
  if (const auto found = partitions_.find(id); found != partitions_.end()) {
    const UploadState& state = found->second.state;
    limits.archived = state.archived();
    if (state.newest_snapshot()) limits.snapshot = state.newest_snapshot()->lsn;
  }
  if (log_bytes > parts_.options.backlog_bytes_max) limits.archived.reset();
  limits.delay = std::max(lag() - parts_.options.archive_every, Duration());
  return limits;
}

Result<void> Archiver::restore(PartitionId id, Lsn at_least, tables::Snapshots& into) {
  TRY(stored, repository_.catalog(parts_.layout.fingerprint));
  const Catalog& catalog = stored.catalog;
  if (!catalog.latest || catalog.archived(id) < at_least) {
    return fail(Code::not_found, "the backup does not reach LSN " + std::to_string(at_least.raw()));
  }
  BucketSource source(repository_, catalog, *catalog.latest, id);
  const processor::Owner owner{
      .partition = id, .partitions = catalog.partitions(), .features = parts_.features};
  const RebuildTarget target{.through = catalog.archived(id), .fits = parts_.fits};
  TRY_VOID(rebuild(parts_.world, owner, source, target, into));
  parts_.world.trace.event(io::Level::info, "backup.replica.restored",
                           {{"partition", id.raw()}, {"lsn", catalog.archived(id).raw()}});
  return {};
}

Duration Archiver::lag() const {
  Duration most = {};
  if (replicas_ == nullptr) return most;
  for (const auto& [id, replica] : replicas_->all()) {
    if (leader_of(id) == nullptr) continue;
    const auto found = partitions_.find(id);
    const processor::Partition& partition = *replica->partition();
    const bool is_told = found != partitions_.end() && found->second.told_in == partition.epoch();
    if (is_told && partition.applied() <= found->second.state.archived()) continue;
    const Instant covered = is_told ? found->second.covered_until : replica->leads_since();
    most = std::max(most, parts_.world.clock.steady() - covered);
  }
  return most;
}

void Archiver::check_invariants() const {
  if (group_.cancelled()) return;
  std::size_t uploading = 0;
  for (const auto& [id, here] : partitions_) {
    CHECK(here.state.uploaded().from <= here.state.uploaded().through);
    CHECK(here.state.archived() <= here.state.uploaded().through);
    if (here.uploads_log) ++uploading;
    const replica::Replica* const leader = leader_of(id);
    if (leader == nullptr || !here.window || here.window->epoch != leader->partition()->epoch())
      continue;
    CHECK(here.window->recorder.timeline().last == leader->partition()->applied());
  }
  CHECK(uploading == log_uploads_ + log_queue_.size());
  IMPLIES(!log_queue_.empty(), log_uploads_ > 0);
  CHECK(snapshot_of_.has_value() == snapshot_group_.has_value());
}

}  // namespace perdure::backup
