#include "engine/processor/expiry.h"

#include <algorithm>

#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/processor/sweep_pace.h"
#include "engine/tables/index.h"
#include "engine/tables/payloads.h"
#include "engine/tables/scan.h"

namespace perdure::processor {
namespace {

constexpr std::chrono::milliseconds longest_rest = std::chrono::hours(1);
constexpr Duration expiry_pause = std::chrono::milliseconds(50);
constexpr std::chrono::milliseconds full_disk_poll = std::chrono::seconds(5);

// Removes the first rows from `range`. No scan stays open, because it would keep old layers and
// files for as long as a sweep takes.
Result<tables::Scan::Rows> take_rows(tables::Store& store, tables::KeyRange& range,
                                     std::size_t bytes_max) {
  TRY(scan, store.scan(range.from, range.to));
  TRY(rows, scan->next(bytes_max));
  if (!rows.empty()) range.from = rows.back().first + '\0';
  return std::move(rows);
}

Result<std::vector<wire::InvocationId>> take_ids(tables::Store& store, tables::KeyRange& range,
                                                 std::size_t bytes_max) {
  TRY(rows, take_rows(store, range, bytes_max));
  std::vector<wire::InvocationId> ids;
  for (const auto& [key, row] : rows) ids.push_back(tables::in_bucket(key).id);
  return ids;
}

// When a sweep's next batch is due. Hours end by the wall clock, so a sweep keeps to that one too.
// After a step of that clock it neither waits for long, nor makes up for more than a minute.
class SweepSchedule {
 public:
  explicit SweepSchedule(io::World& world) : world_(world), seen_(world.clock.wall()) {}

  Duration arrears() {
    const WallTime now = world_.clock.wall();
    const std::chrono::milliseconds passed = now - std::exchange(seen_, now);
    arrears_ = std::min<Duration>(arrears_ + std::clamp(passed, {}, arrears_max), arrears_max);
    return std::max(arrears_, Duration());
  }

  // Parks until the time of a batch has passed.
  Result<void> advance(Duration batch_time) {
    arrears_ -= batch_time;
    if (arrears() > Duration()) return {};
    const Duration pause = std::min<Duration>(-arrears_, pause_max);
    TRY_VOID(world_.fibers.sleep_until(world_.fibers.now() + pause));
    if (arrears() == Duration()) arrears_ = {};
    return {};
  }

 private:
  static constexpr std::chrono::milliseconds arrears_max = std::chrono::minutes(1);
  static constexpr Duration pause_max = std::chrono::milliseconds(250);

  io::World& world_;
  WallTime seen_;
  Duration arrears_ = {};  // negative while the sweep is ahead
};

std::uint64_t invocations_in(const tables::Summary& summary) {
  std::uint64_t count = 0;
  for (const tables::GroupSummary& group : summary.groups) count += group.count;
  return count;
}

}  // namespace

Expiry::Expiry(io::World& world, tables::Store& store, Proposer& proposer, const Bounds& bounds)
    : world_(world), store_(store), proposer_(proposer), bounds_(bounds), changed_(world.fibers) {}

// A later hour wakes the sweeper too, because the wall clock may have stepped during its rest.
void Expiry::will_expire(tables::Bucket bucket) {
  if (buckets_.insert(bucket).second) changed_.notify_all();
}

// The earliest hour of each kind: those after it are found when it is swept.
Result<void> Expiry::find_first() {
  for (const auto kind : {tables::Kind::completed, tables::Kind::kept, tables::Kind::long_kept,
                          tables::payload_expiry_kind}) {
    const tables::KeyRange all = tables::all_of(kind);
    TRY(scan, store_.scan(all.from, all.to));
    auto rows = scan->next(1);
    if (!rows) return std::unexpected(rows.error());
    if (rows->empty()) continue;
    const std::string& key = rows->front().first;
    buckets_.insert(kind == tables::payload_expiry_kind ? tables::bucket_in_payload_expiry(key)
                                                        : tables::in_bucket(key).bucket);
  }
  return {};
}

Result<void> Expiry::purge(wire::Purge purge) {
  while (true) {
    TRY_VOID(wait_while_paused(proposer_, world_.fibers));
    std::vector<wire::Command> commands;
    commands.push_back({.body = purge});
    auto at = proposer_.propose(std::move(commands));
    if (at) return proposer_.wait_applied(*at);  // one at a time: a sweep is in no hurry
    if (at.error().code != Code::retry_later) return std::unexpected(at.error());
    TRY_VOID(world_.fibers.sleep_until(world_.fibers.now() + expiry_pause));
  }
}

Result<std::uint64_t> Expiry::estimate_rows(tables::Bucket bucket) {
  std::uint64_t count = 0;
  for (const tables::Kind kind : {tables::section_summary_kind, tables::Kind::long_kept}) {
    tables::KeyRange unread = tables::bucket_range(kind, bucket);
    while (true) {
      TRY(rows, take_rows(store_, unread, bounds_.scan_bytes));
      if (rows.empty()) break;
      for (const auto& [key, row] : rows)
        count += kind == tables::Kind::long_kept ? 1 : invocations_in(tables::decode_summary(row));
    }
  }
  return count;
}

// The rows stay pinned until the record is applied, so the records behind it wait for no read.
// Returns how many of the invocations had expired.
Result<std::size_t> Expiry::purge_expired(std::span<const wire::InvocationId> ids,
                                          bool journal_only) {
  tables::Reads reads;
  for (const wire::InvocationId& id : ids) reads.keys.push_back(tables::ended_key(id).str());
  tables::Pins pins(store_);
  TRY_VOID(store_.prepare(reads, pins));
  wire::Purge expired{.journal_only = journal_only};
  for (std::size_t i = 0; i < ids.size(); ++i) {
    const std::string* const bytes = store_.get(reads.keys[i]);
    if (bytes == nullptr) continue;
    TRY(ended, wire::decode<tables::EndedRow>(*bytes));
    const WallTime until =
        journal_only ? ended.journal_until.value_or(WallTime::max()) : ended.kept_until;
    if (until <= world_.clock.wall()) expired.ids.push_back(ids[i]);
  }
  const std::size_t count = expired.ids.size();
  if (count > 0) TRY_VOID(purge(std::move(expired)));
  return count;
}

Result<void> Expiry::purge_all(tables::Kind kind, tables::Bucket bucket, SweepPace* pace) {
  tables::KeyRange unread = tables::bucket_range(kind, bucket);
  SweepSchedule schedule(world_);
  while (true) {
    TRY(ids, take_ids(store_, unread, bounds_.scan_bytes));
    if (ids.empty()) return {};
    for (std::span rest(ids); !rest.empty();) {
      const bool is_paced = pace != nullptr && !proposer_.is_disk_full();
      const Duration arrears = schedule.arrears();
      const std::size_t size =
          std::min({rest.size(), bounds_.purged, is_paced ? pace->batch_rows(arrears) : SIZE_MAX});
      TRY(purged, purge_expired(rest.first(size), kind != tables::Kind::completed));
      rest = rest.subspan(size);
      PROBE_IF(pace == nullptr && purged > 0, "processor.purged_early");
      if (is_paced) TRY_VOID(schedule.advance(pace->after_batch(size, purged)));
      // The hour would otherwise be dropped with rows that were skipped, or added since.
      if (pace != nullptr && world_.clock.wall() < tables::end_of(bucket))
        return fail(Code::retry_later, "the clock went back during a sweep");
    }
  }
}

// Where all invocations have the same retention, an hour's payloads are a few long intervals.
Result<void> Expiry::purge_payloads(tables::Bucket bucket) {
  const tables::KeyRange range = tables::bucket_range(tables::payload_expiry_kind, bucket);
  TRY(scan, store_.scan(range.from, range.to));
  wire::Purge next{.payload_hour = bucket};
  while (true) {
    TRY(rows, scan->next(bounds_.scan_bytes));
    if (rows.empty()) break;
    for (const auto& [key, row] : rows) {
      const std::uint64_t number = tables::payload_number_in(key);
      const bool is_full = next.payloads.intervals().size() >= bounds_.purged;
      if (is_full && !next.payloads.contains(number - 1)) {
        PROBE("processor.payload_purge_split");
        TRY_VOID(purge(std::exchange(next, {.payload_hour = bucket})));
      }
      next.payloads.insert(number);
    }
  }
  if (next.payloads.empty()) return {};
  return purge(std::move(next));
}

Result<void> Expiry::sweep(tables::Bucket bucket) {
  TRY(rows, estimate_rows(bucket));
  SweepPace pace(rows);
  TRY_VOID(purge_all(tables::Kind::completed, bucket, &pace));
  TRY_VOID(purge_all(tables::Kind::long_kept, bucket, &pace));
  TRY_VOID(purge({.hours_through = bucket}));
  return purge_payloads(bucket);
}

// It reads all that expires in this hour, so it takes at most a tenth of the time.
Result<void> Expiry::sweep_early(tables::Bucket bucket) {
  const Instant began = world_.fibers.now();
  for (const auto kind : {tables::Kind::completed, tables::Kind::kept, tables::Kind::long_kept})
    TRY_VOID(purge_all(kind, bucket, /*pace=*/nullptr));
  next_early_sweep_ = began + 10 * (world_.fibers.now() - began);
  return {};
}

Instant Expiry::next_wake() const {
  if (buckets_.empty()) return io::never;
  // In milliseconds: it may be more years away than nanoseconds can count.
  const std::chrono::milliseconds away = tables::end_of(*buckets_.begin()) - world_.clock.wall();
  const std::chrono::milliseconds until_hour = away - std::chrono::hours(1);
  return world_.fibers.now() + std::clamp(away, std::chrono::milliseconds(0),
                                          std::clamp(until_hour, full_disk_poll, longest_rest));
}

Result<void> Expiry::run() {
  bool look = true;  // there may be hours that nobody told us of
  while (true) {
    if (look) {
      auto found = find_first();
      if (!found && found.error().code != Code::retry_later) return found;
      look = !found;
    }
    const bool due = !buckets_.empty() && tables::end_of(*buckets_.begin()) <= world_.clock.wall();
    if (due && !look) {
      const tables::Bucket bucket = *buckets_.begin();
      auto swept = sweep(bucket);
      if (!swept && swept.error().code != Code::retry_later) return swept;
      if (swept) buckets_.erase(bucket);
      look = true;
    } else if (proposer_.is_disk_full() && world_.fibers.now() >= next_early_sweep_) {
      auto swept = sweep_early(tables::bucket_of(world_.clock.wall()));
      if (!swept && swept.error().code != Code::retry_later) return swept;
    }
    auto slept = look ? world_.fibers.sleep_until(world_.fibers.now() + expiry_pause)
                      : changed_.wait(next_wake());
    if (!slept && slept.error().code == Code::cancelled) return slept;
  }
}

}  // namespace perdure::processor
