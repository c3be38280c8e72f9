#include "sim/perdure/workloads/backup/bucket_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "engine/backup/histories.h"
#include "engine/base/bytes.h"
#include "engine/base/number.h"
#include "engine/wire/compression.h"
#include "sim/framework/bucket/bucket.h"

namespace perdure::sim {
namespace {

constexpr Nanos without_lag = UINT64_MAX;

template <class Body>
Body body_of(const std::string& key, const std::string& object) {
  return wire::decode<Body>(backup::unseal(key, object).value()).value();
}

}  // namespace

BucketChecker::BucketChecker(Universe& universe, const Ledger& ledger, History::Report report)
    : universe_(universe), ledger_(ledger), report_(std::move(report)) {
  universe.bucket().watch(
      [this](std::string_view key, const std::string* bytes) { changed(key, bytes); });
}

void BucketChecker::fail(const char* check, std::string detail) const {
  report_({.check = check, .subject = "bucket", .detail = std::move(detail)});
}

const backup::Catalog* BucketChecker::catalog(std::uint64_t cluster) const {
  const auto found = catalogs_.find(cluster);
  return found == catalogs_.end() ? nullptr : &found->second;
}

Lsn BucketChecker::newest_snapshot(PartitionId partition, std::uint64_t cluster) const {
  const backup::Catalog* const found = catalog(cluster != 0 ? cluster : original_);
  const auto snapshot = found != nullptr ? found->newest_snapshot(partition) : std::nullopt;
  const auto lost = lost_catalog_ ? lost_catalog_->newest_snapshot(partition) : std::nullopt;
  return std::max(snapshot ? snapshot->lsn : Lsn(0), lost ? lost->lsn : Lsn(0));
}

void BucketChecker::changed(std::string_view name, const std::string* bytes) {
  const std::string key(name);
  if (key.starts_with("part-") || key == "manifest.json") return;  // of an export
  if (bytes == nullptr) {
    universe_.recorder.count("check.backup.deletions", 1);
    for (const auto& [cluster, catalog] : catalogs_) {
      if (key.contains(backup::hex_id(cluster))) check_complete(catalog, key);
    }
    return;
  }
  if (key.starts_with(backup::catalogs_prefix)) return catalog_written(key, *bytes);
  damaged_.erase(key);
  if (key.starts_with(backup::claims_prefix) || key.ends_with("/heartbeat")) return;
  const auto [known, is_new] = hashes_.emplace(key, hash64(*bytes));
  if (!is_new && known->second != hash64(*bytes)) {
    return fail("backup-monotonic", key + " was written again with different content");
  }
  if (key.contains("/manifest-")) manifests_[key] = body_of<backup::StoredManifest>(key, *bytes);
  if (key.contains(backup::hex_id(original_) + "/log/") && is_new) segment_written(key, *bytes);
}

void BucketChecker::segment_written(const std::string& key, const std::string& bytes) {
  const std::size_t slash = key.rfind('/'), before = key.rfind('/', slash - 1);
  const PartitionId partition(*number_in(key.substr(before + 1, slash - before - 1)));
  const backup::Segment segment = *backup::parse_segment(key.substr(slash + 1));
  Lsn lsn = segment.first;
  for (const std::string& record : body_of<backup::SegmentBody>(key, bytes).records) {
    const Ledger::Entry* const applied = ledger_.at(partition, lsn);
    const std::uint64_t hash = hash64(wire::encode(wire::decode_from_log(record).value()));
    if (applied == nullptr || applied->record != hash) {
      return fail(
          "backup-log",
          fmt::format("{} has a record at LSN {} that no replica applied there", key, lsn.raw()));
    }
    lsn = lsn.next();
  }
  const std::string prefix = key.substr(0, slash + 1);
  for (const std::string& other : universe_.bucket().list(prefix, without_lag)) {
    const backup::Segment range = *backup::parse_segment(other.substr(prefix.size()));
    const bool overlaps = range.first <= segment.last && segment.first <= range.last;
    if (overlaps && other != key) universe_.recorder.count("check.backup.uploaded_twice", 1);
  }
}

void BucketChecker::catalog_written(const std::string& key, const std::string& bytes) {
  auto next = body_of<backup::Catalog>(key, bytes);
  if (original_ == 0) original_ = next.cluster;
  const backup::Catalog* const before = catalog(next.cluster);
  const bool replaces_lost = damaged_.erase(key) > 0 && before != nullptr && next.id != before->id;
  if (replaces_lost) {
    // Its copy is older, and may name what has become garbage since.
    lost_catalog_ = *before;
    if (!before->points.empty()) {
      const std::uint64_t newest = before->points.back().number;
      if (universe_.bucket().has(backup::Keys(next.cluster).point(newest)) &&
          std::ranges::count(next.points, newest, &backup::Point::number) == 0)
        return fail(
            "its-word",
            fmt::format(
                "restore point {} has vanished with the catalog, although its copy is intact",
                newest));
    }
    for (const auto& [written, hash] : hashes_) {
      if (!universe_.bucket().has(written)) damaged_.insert(written);
    }
  }
  if (before != nullptr && !replaces_lost && next.generation != before->generation + 1) {
    return fail("backup-monotonic",
                fmt::format("generation {} of the catalog replaced generation {}", next.generation,
                            before->generation));
  }
  if (next.cluster == original_ && next.latest) {
    published_[next.latest->number] = *next.latest;
    universe_.recorder.count("check.backup.cuts", 1);
    if (const std::string why = ledger_.inconsistency(next.latest->cut); !why.empty()) {
      return fail("backup-consistent",
                  fmt::format("in restore point {}, {}", next.generation, why));
    }
  }
  check_complete(next);
  catalogs_[next.cluster] = std::move(next);
}

std::vector<std::string> BucketChecker::keys_of(const backup::Keys& keys, PartitionId partition,
                                                const backup::SnapshotRef& snapshot) const {
  std::vector<std::string> all = {keys.manifest(partition, snapshot)};
  if (const auto manifest = manifests_.find(all.front()); manifest != manifests_.end()) {
    for (const auto& file : manifest->second.files) all.push_back(keys.file(partition, file));
  }
  return all;
}

std::string BucketChecker::missing_log(const backup::Keys& keys, PartitionId partition, Lsn from,
                                       Lsn cut) const {
  const std::string prefix = keys.segments(partition);
  for (const std::string& key : list(prefix)) {
    const backup::Segment segment = *backup::parse_segment(key.substr(prefix.size()));
    if (segment.first <= from.next()) from = std::max(from, segment.last);
  }
  if (from >= cut) return {};
  return fmt::format("the record of partition {} at LSN {}", partition.raw(), from.raw() + 1);
}

std::vector<backup::Point> BucketChecker::needed_points(const backup::Catalog& catalog) const {
  std::vector<backup::Point> points = backup::points_of(catalog);
  if (catalog.window.empty() || catalog.cluster != original_) return points;
  points.push_back(published_.at(catalog.window.front().number));
  points.push_back(points.back());
  for (auto next = published_.upper_bound(points.back().number);
       next != published_.end() && next->first <= catalog.generation; ++next) {
    const backup::Point& point = next->second;
    const bool continues = point.schema_version == points.back().schema_version &&
                           std::ranges::equal(point.from, points.back().cut, std::less_equal());
    if (!continues) points.push_back(point);
    points.back().cut = point.cut;
  }
  return points;
}

std::optional<std::pair<WallTime, std::uint64_t>> BucketChecker::draw_time(
    Dice& dice, WallTime earliest) const {
  const backup::Catalog& catalog = catalogs_.at(original_);
  const std::string prefix = backup::Keys(original_).window();
  std::map<std::uint64_t, WallTime> times;
  const Nanos now = universe_.loop.now(),
              lag = std::min(now, nanos(universe_.weather.bucket_list_lag));
  for (const std::string& key : universe_.bucket().list(prefix, now - lag)) {
    const std::size_t dash = key.rfind('-');
    times[number_in(key.substr(dash + 1)).value()] = WallTime(std::chrono::milliseconds(
        number_in(key.substr(prefix.size(), dash - prefix.size())).value()));
  }
  std::vector<std::pair<WallTime, std::uint64_t>> candidates;
  WallTime latest;
  for (const auto& [number, time] : times) {
    const bool is_first_pass = std::exchange(latest, std::max(latest, time)) < time;
    if (is_first_pass && times.contains(number + 1) && times.at(number + 1) > time &&
        !catalog.window.empty() && number >= catalog.window.front().number &&
        published_.at(number).at >= earliest && published_.at(number).schema_version > 0)
      candidates.emplace_back(time, number);
  }
  if (candidates.empty()) return std::nullopt;
  return candidates[dice.below(candidates.size())];
}

void BucketChecker::check_complete(const backup::Catalog& catalog, std::string_view deleted) {
  const auto may_lack = [deleted](const std::string& prefix) {
    return deleted.empty() || deleted.starts_with(prefix);
  };
  const backup::Keys keys(catalog.cluster);
  bool is_first = true;
  for (const backup::Point& point : needed_points(catalog)) {
    std::string missing;
    if (point.schema_version > 0 && !has(keys.schema(point.schema_version))) {
      missing = keys.schema(point.schema_version);
    }
    for (std::size_t p = 0; p < catalog.partitions() && missing.empty(); ++p) {
      if (may_lack(keys.segments(PartitionId(p))))
        missing = missing_log(keys, PartitionId(p), point.from[p], point.cut[p]);
      bool has_base = point.from[p] == Lsn(0);
      for (const backup::SnapshotRef& snapshot : catalog.snapshots[p].kept) {
        has_base = has_base || (point.from[p] <= snapshot.lsn && snapshot.lsn <= point.cut[p]);
        // All points have the same snapshots.
        if (!is_first || !may_lack(keys.snapshots(PartitionId(p)))) continue;
        for (const std::string& key : keys_of(keys, PartitionId(p), snapshot)) {
          if (!has(key)) missing = key;
        }
      }
      if (!has_base) missing = fmt::format("a snapshot of partition {}", p);
    }
    is_first = false;
    if (missing.empty()) continue;
    return fail("backup-complete",
                fmt::format("restore point {} needs {}, which is not in the bucket", point.number,
                            missing));
  }
}

bool BucketChecker::has(const std::string& key) const {
  return universe_.bucket().has(key) || damaged_.contains(key);
}

std::set<std::string> BucketChecker::list(const std::string& prefix) const {
  const std::vector<std::string> listed = universe_.bucket().list(prefix, without_lag);
  std::set<std::string> keys(listed.begin(), listed.end());
  std::ranges::copy_if(damaged_, std::inserter(keys, keys.end()),
                       [&](const std::string& key) { return key.starts_with(prefix); });
  return keys;
}

std::vector<std::vector<std::string>> BucketChecker::needed_by_kind() const {
  const backup::Catalog& catalog = catalogs_.at(original_);
  const backup::Keys keys(original_);
  if (!catalog.latest) return {{keys.catalog()}};
  const backup::Point& point = *catalog.latest;
  std::vector<std::string> log, snapshots;
  for (std::size_t p = 0; p < catalog.partitions(); ++p) {
    const std::string prefix = keys.segments(PartitionId(p));
    std::vector<std::string> in_range;
    Lsn intact = point.from[p];
    for (const std::string& key : list(prefix)) {
      const backup::Segment segment = *backup::parse_segment(key.substr(prefix.size()));
      if (segment.last > point.from[p] && segment.first <= point.cut[p]) in_range.push_back(key);
      if (!damaged_.contains(key) && segment.first <= intact.next())
        intact = std::max(intact, segment.last);
    }
    // Two leaders may have uploaded the same records.
    std::ranges::copy_if(in_range, std::back_inserter(log), [&](const std::string& key) {
      return intact < point.cut[p] || (universe_.bucket().has(key) && point.from[p] < point.cut[p]);
    });
    for (const auto& snapshot : backup::snapshots_for(catalog, point, PartitionId(p))) {
      std::ranges::move(keys_of(keys, PartitionId(p), snapshot), std::back_inserter(snapshots));
    }
  }
  return {{keys.catalog()}, {keys.schema(point.schema_version)}, log, snapshots};
}

void BucketChecker::damage_one(Dice& dice) {
  std::vector<std::vector<std::string>> kinds = needed_by_kind();
  std::erase(kinds, std::vector<std::string>());
  const std::vector<std::string>& kind = kinds[dice.below(kinds.size())];
  const std::string& key = kind[dice.below(kind.size())];
  if (!damaged_.insert(key).second) return;
  was_damaged_ = true;
  if (dice.below(2) == 0) return universe_.bucket().lose(key);
  universe_.bucket().damage(key);
}

void BucketChecker::lose_catalog() {
  const std::string key = backup::Keys(original_).catalog();
  damaged_.insert(key);
  was_damaged_ = true;
  universe_.bucket().lose(key);
}

std::string BucketChecker::unrepaired() const {
  if (catalogs_.at(original_).is_behind) return "the new catalog has no new point";
  for (const std::vector<std::string>& kind : needed_by_kind()) {
    const auto found = std::ranges::find_first_of(kind, damaged_);
    if (found != kind.end())
      return "the latest point needs " + *found + ", which is damaged or missing";
  }
  return {};
}

void BucketChecker::damage_newest_snapshots() {
  const backup::Catalog& catalog = catalogs_.at(original_);
  for (std::size_t p = 0; p < catalog.partitions(); ++p) {
    const PartitionId partition(p);
    const auto usable = backup::snapshots_for(catalog, *catalog.latest, partition);
    if (usable.size() < 2) continue;
    universe_.bucket().damage(backup::Keys(original_).manifest(partition, usable.front()));
  }
}

std::string BucketChecker::leftover(std::uint64_t cluster) const {
  const std::vector<std::string> all = garbage(cluster);
  return all.empty() ? std::string() : all.front();
}

std::vector<std::string> BucketChecker::garbage(std::uint64_t cluster) const {
  std::vector<std::string> found;
  const backup::Catalog& catalog = catalogs_.at(cluster);
  const backup::Keys keys(cluster);
  std::vector<backup::Point> points = backup::points_of(catalog);
  if (!catalog.window.empty())
    points.push_back({.from = catalog.window.front().from, .cut = catalog.latest.value().cut});
  for (std::size_t p = 0; p < catalog.partitions(); ++p) {
    const PartitionId partition(p);
    const std::string log = keys.segments(partition), snapshots = keys.snapshots(partition);
    for (const std::string& key : universe_.bucket().list(log, without_lag)) {
      const backup::Segment segment = *backup::parse_segment(key.substr(log.size()));
      const bool is_needed = std::ranges::any_of(points, [&](const backup::Point& point) {
        return segment.last > point.from[p] && segment.first <= point.cut[p];
      });
      if (!is_needed) found.push_back(key);
    }
    std::set<std::string> needed;
    for (const backup::SnapshotRef& snapshot : catalog.snapshots[p].kept) {
      for (std::string& key : keys_of(keys, partition, snapshot)) needed.insert(std::move(key));
    }
    // An upload that failed stays until the partition has its next snapshot.
    const auto newest = catalog.newest_snapshot(partition);
    for (const std::string& key : universe_.bucket().list(snapshots, without_lag)) {
      const std::uint64_t sequence = *backup::parse_sequence(key.substr(snapshots.size()));
      if (newest && sequence <= newest->sequence && !needed.contains(key)) found.push_back(key);
    }
  }
  for (const std::string& key : universe_.bucket().list(keys.window(), without_lag)) {
    const std::uint64_t number = number_in(key.substr(key.rfind('-') + 1)).value();
    if (catalog.window.empty() || number < catalog.window.front().number) found.push_back(key);
  }
  return found;
}

void BucketChecker::check_isolated(std::string_view key) const {
  if (!key.contains(backup::hex_id(original_))) return;
  fail("restore-isolated", fmt::format("the restored cluster changed {}", key));
}

}  // namespace perdure::sim
