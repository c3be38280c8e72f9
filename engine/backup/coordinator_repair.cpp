// How the Coordinator checks its newest restore point, and repairs it.
//
// A damaged schema is written again. The log and the files of a partition may be gone from its
// leader, so that uploads a full snapshot instead, and the next point needs nothing older.
#include <algorithm>

#include "engine/backup/coordinator.h"
#include "engine/backup/snapshot_upload.h"
#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/io/trace.h"

namespace perdure::backup {
namespace {

constexpr Duration first_verification_delay = std::chrono::minutes(1);  // also after an error
constexpr Duration reading_for_request = std::chrono::seconds(5);
constexpr Duration listing_lag_max = std::chrono::seconds(12);
constexpr int rest_per_time_read = 9;

}  // namespace

void Coordinator::forget_verification() {
  ++verification_term_;
  damage_ = {};
  verify_error_.clear();
  next_verification_ =
      parts_.world.clock.steady() + std::min(parts_.options.verify_every, first_verification_delay);
  for (auto& [id, request] : requests_) {
    if (!request.created.empty()) continue;
    request.is_verified = false;
    request.wanted.clear();
  }
}

void Coordinator::verify_in_background() {
  const Duration interval = parts_.options.verify_every;
  io::Fibers& fibers = parts_.world.fibers;
  Throttle throttle(fibers, parts_.options.snapshot_bytes_per_second);
  while (interval > Duration::zero() && attempted_.wait()) {
    const Instant began = fibers.now();
    if (!stored_ || is_repairing() || began < next_verification_) continue;
    const Result<void> done =
        verify_newest({.throttle = &throttle, .listing_lag = listing_lag_max});
    // Reading a large backup all the time would be expensive.
    const Duration rest =
        std::clamp(rest_per_time_read * (fibers.now() - began), interval, 24 * interval);
    next_verification_ =
        fibers.now() +
        (done && !is_repairing() ? rest : std::min(interval, first_verification_delay));
  }
}

void Coordinator::verify_for_requests() {
  while (attempted_.wait()) {
    std::set<std::uint64_t> waiting = pending_requests();
    std::erase_if(waiting, [this](std::uint64_t id) { return requests_.at(id).is_verified; });
    if (waiting.empty() || !stored_) continue;
    const Instant read_until = parts_.world.clock.steady() + reading_for_request;
    if (!verify_newest({.read_until = read_until, .listing_lag = listing_lag_max})) continue;
    for (auto& [id, request] : requests_)
      request.is_verified = request.is_verified || waiting.contains(id);
    has_new_request_ = true;
    requested_.notify_all();
  }
}

// Error: retry_later, if the catalog must be opened again.
Result<void> Coordinator::check_catalog_object(const Catalog& catalog) {
  const Result<StoredCatalog> stored = repository_.catalog(catalog.cluster);
  if (stored && stored->catalog.id == catalog.id &&
      stored->catalog.generation >= catalog.generation)
    return {};
  if (!stored && stored.error().code != Code::corrupt && stored.error().code != Code::not_found) {
    return std::unexpected(stored.error());
  }
  parts_.world.trace.count("backup.damaged_objects");
  must_reopen_ = true;
  return fail(Code::retry_later, "the catalog is damaged or missing");
}

Result<void> Coordinator::verify_newest(const VerifyOptions& options) {
  CHECK(stored_.has_value());
  const Catalog catalog = stored_->catalog;
  if (!catalog.latest) return {};
  const std::uint64_t term = verification_term_;
  const WallTime began = parts_.world.clock.wall();

  const auto held = generations_being_verified_.insert(catalog.generation);
  const Result<void> has_catalog = check_catalog_object(catalog);
  const Result<Verification> found = has_catalog ? verify(
                                                       repository_, catalog, {*catalog.latest},
                                                       [](std::size_t, std::uint64_t) {}, options)
                                                 : std::unexpected(has_catalog.error());
  generations_being_verified_.erase(held);

  while (found && !stored_ && term == verification_term_) TRY_VOID(attempted_.wait());
  if (term != verification_term_ || !parts_.metadata.leads())
    return fail(Code::retry_later, "the coordinator changed");
  const bool has_failed = !found && found.error().code != Code::retry_later;
  verify_error_ = has_failed ? "cannot verify the backup: " + found.error().detail : "";
  if (has_failed) parts_.world.trace.count("backup.errors");
  if (!found) return std::unexpected(found.error());

  if (!found->problems.empty()) {
    plan_repairs(catalog, *found);
    for (const std::uint64_t number : found->damaged_copies)
      TRY_VOID(repository_.remove(keys_.point(number)));
  } else if (parts_.world.clock.steady() < options.read_until) {
    parts_.world.trace.count("backup.verifications");
    status_.verified_at = began;
  }
  return {};
}

// A snapshot that was added during the verification may reuse a damaged file, so it does not count.
void Coordinator::plan_repairs(const Catalog& verified, const Verification& found) {
  CHECK(stored_.has_value() && verified.latest.has_value());
  PROBE("backup.damage_found");
  parts_.world.trace.count("backup.damaged_objects", found.problems.size());
  parts_.world.trace.event(io::Level::error, "backup.damage.found",
                           {{"objects", found.problems.size()}, {"first", found.problems.front()}});
  damage_.problem = found.problems.front();
  damage_.schema = damage_.schema || found.has_damaged_schema;
  damage_.catalog_copy = damage_.catalog_copy || !found.damaged_copies.empty();
  for (const PartitionId partition : found.damaged_partitions) {
    const SnapshotRef newest = stored_->catalog.newest_snapshot(partition).value_or(SnapshotRef());
    damage_.snapshots.try_emplace(partition, SnapshotWanted{.lsn = verified.archived(partition),
                                                            .full = true,
                                                            .after_sequence = newest.sequence});
  }
}

// For each damaged partition, the LSN of the snapshot that repairs it. All others have 0.
Cut Coordinator::intact_from(const Catalog& catalog) const {
  Cut from(catalog.partitions());
  for (const auto& [partition, wanted] : damage_.snapshots) {
    for (const SnapshotRef& snapshot : catalog.snapshots[partition.raw()].kept) {
      if (wanted.is_met_by(snapshot)) from[partition.raw()] = snapshot.lsn;
    }
  }
  return from;
}

void Coordinator::note_repairs(const Point& point) {
  CHECK(stored_.has_value());
  if (!is_repairing()) return;
  const Cut intact = intact_from(stored_->catalog);
  std::erase_if(damage_.snapshots, [&](const auto& repair) {
    const std::size_t p = repair.first.raw();
    return intact[p] > Lsn(0) && point.from[p] >= intact[p];
  });
  if (point.kind != PointKind::continuous) damage_.catalog_copy = false;
  if (!damage_.snapshots.empty() || damage_.schema || damage_.catalog_copy) return;
  damage_ = {};
  parts_.world.trace.event(io::Level::info, "backup.damage.repaired",
                           {{"point", point_name(parts_.layout.fingerprint, point.number)}});
}

}  // namespace perdure::backup
