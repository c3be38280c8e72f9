#include "engine/backup/catalog.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "engine/base/check.h"
#include "engine/wire/features.h"

WIRE_CODEC_HERE(perdure::backup::Catalog);

namespace perdure::backup {
namespace {

bool can_start_from(const Point& point, std::size_t partition, const SnapshotRef& snapshot) {
  return point.from[partition] <= snapshot.lsn && snapshot.lsn <= point.cut[partition];
}

template <class Holds>
bool any_point(const Catalog& catalog, Holds holds) {
  return (catalog.latest && holds(*catalog.latest)) || std::ranges::any_of(catalog.points, holds);
}

// An offer that is not accepted now may be accepted with a later cut.
void accept_snapshot(std::vector<SnapshotRef>& kept, const SnapshotRef& offer, Lsn cut) {
  const SnapshotRef newest = kept.empty() ? SnapshotRef() : kept.back();
  if (offer.sequence != newest.sequence + 1) return;
  if (offer.lsn < newest.lsn || offer.lsn > cut) return;
  if (!kept.empty() && offer.lsn == newest.lsn) kept.pop_back();
  kept.push_back(offer);
}

// The LSN after which a new point keeps the log, given that the log is complete after `complete`.
std::optional<Lsn> start_of_log(const std::vector<SnapshotRef>& kept, Lsn complete,
                                std::uint32_t retained) {
  const auto usable = std::ranges::lower_bound(kept, complete, {}, &SnapshotRef::lsn);
  if (std::cmp_greater_equal(kept.end() - usable, retained)) return (kept.end() - retained)->lsn;
  if (complete == Lsn(0)) return Lsn(0);
  return usable == kept.end() ? std::nullopt : std::optional(usable->lsn);
}

void retain_point(std::vector<Point>& points, const Point& point, std::uint32_t retained) {
  points.push_back(point);
  while (std::cmp_greater(std::ranges::count(points, point.kind, &Point::kind), retained)) {
    points.erase(std::ranges::find(points, point.kind, &Point::kind));
  }
}

// The window begins at the latest mark that is old enough, so its start only moves forward.
void advance_window(Catalog& catalog, const Point& point, Duration length) {
  constexpr int marks = 8;
  std::vector<WindowMark>& window = catalog.window;
  if (catalog.is_behind || length == Duration() || catalog.features < wire::restore_window)
    window.clear();
  if (length == Duration() || catalog.features < wire::restore_window) return;
  const auto span = std::chrono::ceil<std::chrono::milliseconds>(length);
  if (window.empty() || std::chrono::abs(point.at - window.back().at) >= span / marks)
    window.push_back({point.number, point.at, point.from, point.schema_version});
  while (window.size() > 1 && (point.at - window[1].at >= span || window.size() > 2 * marks))
    window.erase(window.begin());
}

Lsn oldest_start(const Catalog& catalog, std::size_t partition) {
  return (catalog.window.empty() ? catalog.latest.value().from
                                 : catalog.window.front().from)[partition];
}

}  // namespace

std::string_view name_of(PointKind kind) {
  switch (kind) {
    case PointKind::continuous: return "continuous";
    case PointKind::scheduled: return "scheduled";
    case PointKind::manual: return "manual";
  }
  return "unknown";
}

Lsn Catalog::archived(PartitionId partition) const {
  return latest ? latest->cut[partition.raw()] : Lsn(0);
}

std::optional<SnapshotRef> Catalog::newest_snapshot(PartitionId partition) const {
  const std::vector<SnapshotRef>& kept = snapshots[partition.raw()].kept;
  return kept.empty() ? std::nullopt : std::optional(kept.back());
}

Result<Catalog> with_point(Catalog catalog, Point point, const std::vector<Uploaded>& uploaded,
                           const Retention& retention) {
  CHECK(point.cut.size() == catalog.partitions());
  CHECK(uploaded.size() == catalog.partitions());
  CHECK(retention.snapshots > 0 && retention.points > 0);
  point.number = ++catalog.generation;
  point.from.resize(catalog.partitions());
  for (std::size_t p = 0; p < catalog.partitions(); ++p) {
    const std::string which = "partition " + std::to_string(p);
    const Lsn archived = catalog.archived(PartitionId(p)), cut = point.cut[p];
    if (cut < archived) {
      return fail(Code::invalid, which + " is at LSN " + std::to_string(cut.raw()) +
                                     ", but its backup already reaches LSN " +
                                     std::to_string(archived.raw()));
    }
    if (uploaded[p].through < cut) return fail(Code::retry_later, which + " is uploading its log");
    std::vector<SnapshotRef>& kept = catalog.snapshots[p].kept;
    if (uploaded[p].snapshot) accept_snapshot(kept, *uploaded[p].snapshot, cut);

    const Lsn before = catalog.latest ? catalog.latest->from[p] : Lsn(0);
    const bool has_gap = uploaded[p].from > archived;
    const std::optional<Lsn> from = start_of_log(
        kept, std::max(point.from[p], has_gap ? uploaded[p].from : before), retention.snapshots);
    if (!from) return fail(Code::retry_later, which + " is uploading a snapshot");
    CHECK(*from >= before);  // or cleanup with an older catalog would delete what this one needs
    point.from[p] = *from;
  }
  if (point.kind != PointKind::continuous) retain_point(catalog.points, point, retention.points);
  advance_window(catalog, point, retention.window);
  catalog.is_behind = false;
  catalog.latest = std::move(point);
  for (std::size_t p = 0; p < catalog.partitions(); ++p) {
    const std::optional<SnapshotRef> newest = catalog.newest_snapshot(PartitionId(p));
    std::erase_if(catalog.snapshots[p].kept, [&](const SnapshotRef& snapshot) {
      return snapshot.lsn < oldest_start(catalog, p) &&
             !any_point(
                 catalog, [&](const Point& one) { return can_start_from(one, p, snapshot); });
    });
    CHECK(catalog.newest_snapshot(PartitionId(p)) == newest);  // it holds the sequence number
  }
  CHECK(check_catalog(catalog).has_value());
  return catalog;
}

std::vector<SnapshotRef> snapshots_for(const Catalog& catalog, const Point& point,
                                       PartitionId partition) {
  std::vector<SnapshotRef> usable;
  for (const SnapshotRef& snapshot :
       catalog.snapshots[partition.raw()].kept | std::views::reverse) {
    if (can_start_from(point, partition.raw(), snapshot)) usable.push_back(snapshot);
  }
  return usable;
}

bool is_garbage_log(const Catalog& catalog, PartitionId partition, Lsn first, Lsn last) {
  const std::size_t p = partition.raw();
  if (!catalog.latest || last > oldest_start(catalog, p)) return false;
  return !any_point(catalog, [&](const Point& one) {
    return one.from[p] < one.cut[p] && last > one.from[p] && first <= one.cut[p];
  });
}

bool is_garbage_schema(const Catalog& catalog, std::uint64_t version) {
  if (!catalog.latest || version >= catalog.latest->schema_version) return false;
  if (!catalog.window.empty() && version >= catalog.window.front().schema_version) return false;
  return !any_point(catalog, [version](const Point& one) { return one.schema_version == version; });
}

bool is_decided(const Catalog& catalog, PartitionId partition, std::uint64_t sequence) {
  const std::optional<SnapshotRef> newest = catalog.newest_snapshot(partition);
  return newest && sequence <= newest->sequence;
}

Result<void> check_catalog(const Catalog& catalog) {
  const auto is_malformed = [&catalog](const Point& point) {
    const std::size_t count = catalog.partitions();
    if (point.from.size() != count || point.cut.size() != count) return true;
    for (std::size_t p = 0; p < count; ++p) {
      if (point.from[p] > point.cut[p]) return true;
      const bool needs_snapshot = point.from[p] > Lsn(0);
      if (needs_snapshot && snapshots_for(catalog, point, PartitionId(p)).empty()) return true;
    }
    return false;
  };
  const auto lacks_partitions = [&catalog](const WindowMark& mark) {
    return mark.from.size() != catalog.partitions();
  };
  if (catalog.partitions() == 0 || std::ranges::any_of(catalog.window, lacks_partitions) ||
      any_point(catalog, is_malformed)) {
    return fail(Code::corrupt, "the catalog contradicts itself");
  }
  return {};
}

}  // namespace perdure::backup
