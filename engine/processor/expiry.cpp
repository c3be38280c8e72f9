#include "engine/processor/expiry.h"

#include <algorithm>

#include "engine/base/probe.h"
#include "engine/io/clock.h"
#include "engine/tables/payloads.h"
#include "engine/tables/scan.h"

namespace perdure::processor {
namespace {

constexpr std::chrono::milliseconds longest_rest = std::chrono::hours(1);
constexpr Duration expiry_pause = std::chrono::milliseconds(50);
constexpr std::chrono::milliseconds full_disk_poll = std::chrono::seconds(5);

}  // namespace

Expiry::Expiry(io::World& world, tables::Store& store, Proposer& proposer, const Bounds& bounds)
    : world_(world), store_(store), proposer_(proposer), bounds_(bounds), changed_(world.fibers) {}

void Expiry::will_expire(tables::Bucket bucket) {
  const bool first = buckets_.empty() || bucket < *buckets_.begin();
  buckets_.insert(bucket);
  if (first) changed_.notify_all();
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

Result<bool> Expiry::has_expired(const wire::InvocationId& id, bool journal_only) {
  TRY(bytes, store_.read(tables::ended_key(id)));
  if (!bytes) return false;
  TRY(ended, wire::decode<tables::EndedRow>(*bytes));
  return (journal_only ? ended.journal_until.value_or(WallTime::max()) : ended.kept_until) <=
         world_.clock.wall();
}

Result<void> Expiry::purge_all(tables::Kind kind, tables::Bucket bucket, bool journal_only,
                               bool is_early) {
  const tables::KeyRange range = tables::bucket_range(kind, bucket);
  TRY(scan, store_.scan(range.from, range.to));
  wire::Purge next{.journal_only = journal_only};
  while (true) {
    auto rows = scan->next(bounds_.scan_bytes);
    if (!rows) return std::unexpected(rows.error());
    for (const auto& [key, row] : *rows) {
      if (is_early) {
        TRY(expired, has_expired(tables::in_bucket(key).id, journal_only));
        if (!expired) continue;
        PROBE("processor.purged_early");
      }
      next.ids.push_back(tables::in_bucket(key).id);
      if (next.ids.size() < bounds_.purged) continue;
      TRY_VOID(purge(std::exchange(next, {.journal_only = journal_only})));
    }
    if (rows->empty()) break;
  }
  if (next.ids.empty()) return {};
  return purge(std::move(next));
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
  TRY_VOID(purge_all(tables::Kind::completed, bucket, false));
  TRY_VOID(purge_all(tables::Kind::long_kept, bucket, true));
  TRY_VOID(purge({.hours_through = bucket}));
  return purge_payloads(bucket);
}

// It reads all that expires in this hour, so it takes at most a tenth of the time.
Result<void> Expiry::sweep_early(tables::Bucket bucket) {
  const Instant began = world_.fibers.now();
  TRY_VOID(purge_all(tables::Kind::completed, bucket, false, /*is_early=*/true));
  TRY_VOID(purge_all(tables::Kind::kept, bucket, true, /*is_early=*/true));
  TRY_VOID(purge_all(tables::Kind::long_kept, bucket, true, /*is_early=*/true));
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
