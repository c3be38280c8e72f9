// The catalog lists what a cluster's backup contains. It changes by compare-and-set. Log objects,
// snapshots and schemas never change, and count only once the catalog names them.
//
// The functions here are decisions without I/O. coordinator.cpp and cleanup.cpp carry them out.
//
// Invariants, for every restore point and partition:
//
//     the log records in (from, cut] are in the bucket
//     from == 0, or the catalog lists a snapshot whose LSN is in [from, cut]
//     a snapshot reuses only files of the snapshot with the previous sequence number
//
// An object that is garbage for one catalog is garbage for all later ones. Cleanup may therefore
// use an old catalog, and needs no lock.
//
// Fixtures: tests/engine/backup/catalog.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/backup/cut.h"
#include "engine/backup/options.h"

namespace perdure::backup {

struct SnapshotRef {
  std::uint64_t sequence = 0;  // of the partition's snapshots, from 1
  std::uint64_t upload = 0;    // random; separates uploaders that use the same sequence number
  std::uint64_t checksum = 0;  // of its manifest
  Lsn lsn;
  WallTime at;
  std::uint64_t bytes = 0;
  bool full = false;  // it reuses no file
  friend bool operator==(const SnapshotRef&, const SnapshotRef&) = default;
  static constexpr auto fields = wire::list(
      wire::field(1, "sequence", &SnapshotRef::sequence),
      wire::field(2, "upload", &SnapshotRef::upload),
      wire::field(3, "checksum", &SnapshotRef::checksum), wire::field(4, "lsn", &SnapshotRef::lsn),
      wire::field(5, "at", &SnapshotRef::at), wire::field(6, "bytes", &SnapshotRef::bytes),
      wire::field(7, "full", &SnapshotRef::full));
};

struct PartitionSnapshots {
  std::uint64_t partition = 0;
  std::vector<SnapshotRef> kept;  // oldest first; sequence and LSN both rise
  static constexpr auto fields =
      wire::list(wire::field(1, "partition", &PartitionSnapshots::partition),
                 wire::field(2, "kept", &PartitionSnapshots::kept));
};

enum class PointKind : std::uint8_t { continuous = 0, scheduled = 1, manual = 2 };
std::string_view name_of(PointKind);

struct Point {
  std::uint64_t number = 0;  // the generation of the catalog that added it
  PointKind kind = PointKind::continuous;
  WallTime at;  // it contains everything that was acknowledged before
  Cut from, cut;
  std::uint64_t schema_version = 0;  // 0: no deployment was ever registered
  static constexpr auto fields = wire::list(
      wire::field(1, "number", &Point::number), wire::field(2, "kind", &Point::kind),
      wire::field(3, "at", &Point::at), wire::field(4, "from", &Point::from),
      wire::field(5, "cut", &Point::cut), wire::field(6, "schema_version", &Point::schema_version));
};

// A point at which the window of window.h may begin. All that it and later points need is kept.
struct WindowMark {
  std::uint64_t number = 0;
  WallTime at;
  Cut from;
  std::uint64_t schema_version = 0;
  static constexpr auto fields =
      wire::list(wire::field(1, "number", &WindowMark::number),
                 wire::field(2, "at", &WindowMark::at), wire::field(3, "from", &WindowMark::from),
                 wire::field(4, "schema_version", &WindowMark::schema_version));
};

// The backup that a cluster was restored from.
struct Origin {
  std::uint64_t cluster = 0;     // 0: the cluster started empty
  std::uint64_t generation = 0;  // of that cluster's catalog at the time
  friend bool operator==(const Origin&, const Origin&) = default;
  static constexpr auto fields = wire::list(wire::field(1, "cluster", &Origin::cluster),
                                            wire::field(2, "generation", &Origin::generation));
};

struct Catalog {
  std::uint64_t cluster = 0;  // its fingerprint
  std::string cluster_name;
  std::uint32_t features = 0;  // in use by the cluster; a release that lacks them cannot restore
  Origin origin;
  std::uint64_t id = 0;          // random; changes if the catalog is lost and created again
  std::uint64_t writer = 0;      // the token of the coordinator that wrote it last
  std::uint64_t generation = 0;  // counts its writes
  std::vector<PartitionSnapshots> snapshots;  // by partition
  std::optional<Point> latest;
  std::vector<Point> points;  // scheduled and manual ones, oldest first
  std::uint64_t claim = 0;    // the number of the writer's claim (ownership.h); 0: it made none
  bool is_behind = false;     // It replaced a lost catalog, which may have had later points.
  std::vector<WindowMark> window = {};  // oldest first; needs `restore_window`
  static constexpr auto fields = wire::list(
      wire::field(1, "cluster", &Catalog::cluster),
      wire::field(2, "cluster_name", &Catalog::cluster_name),
      wire::field(3, "features", &Catalog::features), wire::field(4, "origin", &Catalog::origin),
      wire::field(5, "id", &Catalog::id), wire::field(6, "writer", &Catalog::writer),
      wire::field(7, "generation", &Catalog::generation),
      wire::field(8, "snapshots", &Catalog::snapshots), wire::field(9, "latest", &Catalog::latest),
      wire::field(10, "points", &Catalog::points), wire::field(11, "claim", &Catalog::claim),
      wire::field(12, "is_behind", &Catalog::is_behind),
      wire::field(13, "window", &Catalog::window));

  std::size_t partitions() const { return snapshots.size(); }
  Lsn archived(PartitionId) const;  // the cut of `latest`, or 0
  std::optional<SnapshotRef> newest_snapshot(PartitionId) const;
};

// What a partition's leader has put in the bucket.
struct Uploaded {
  Lsn from, through;                    // the log records in (from, through]
  std::optional<SnapshotRef> snapshot;  // complete, and not yet in the catalog
  static constexpr auto fields = wire::list(wire::field(1, "from", &Uploaded::from),
                                            wire::field(2, "through", &Uploaded::through),
                                            wire::field(3, "snapshot", &Uploaded::snapshot));
};

// The next generation of `catalog`, whose latest point is `point`. This function sets the point's
// `number` and `from`, which it only raises if it is given. `uploaded` is indexed by partition.
// Errors: retry_later, if a partition lacks records or a snapshot; invalid, if the cut is before
// that of the latest point.
Result<Catalog> with_point(Catalog catalog, Point point, const std::vector<Uploaded>& uploaded,
                           const Retention&);

// The snapshots from which `point` can be restored, newest first.
std::vector<SnapshotRef> snapshots_for(const Catalog&, const Point&, PartitionId);

// Whether no restore point, present or future, needs any of the records `first` to `last`.
bool is_garbage_log(const Catalog&, PartitionId, Lsn first, Lsn last);
bool is_garbage_schema(const Catalog&, std::uint64_t version);
// Whether an upload with this sequence number can no longer enter the catalog. Its objects are
// then garbage, except those that a listed snapshot names.
bool is_decided(const Catalog&, PartitionId, std::uint64_t sequence);

// Checks the invariants that can be checked without the bucket. Error: corrupt.
Result<void> check_catalog(const Catalog&);

}  // namespace perdure::backup

WIRE_CODEC_ELSEWHERE(perdure::backup::Catalog);
