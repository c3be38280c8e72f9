#include "engine/backup/bucket_source.h"

#include <algorithm>
#include <utility>

#include "engine/backup/parallel.h"
#include "engine/base/bytes.h"
#include "engine/base/knob.h"

namespace perdure::backup {
namespace {

// A quiet partition has many small segments, and reading them one by one would take a round trip
// each.
constexpr std::size_t parallel_max = 16;
constexpr std::size_t read_ahead_bytes = 2u << 20;
// A listing may omit the newest objects for a moment.
constexpr int listings_max = 4;
constexpr Duration listing_pause = std::chrono::seconds(1);

}  // namespace

BucketSource::BucketSource(Repository& repository, const Catalog& catalog, const Point& point,
                           PartitionId partition, std::uint64_t* downloaded)
    : repository_(repository),
      keys_(catalog.cluster),
      partition_(partition),
      snapshots_(snapshots_for(catalog, point, partition)),
      from_(point.from[partition.raw()]),
      cut_(point.cut[partition.raw()]),
      downloaded_(downloaded) {}

void BucketSource::count(std::uint64_t bytes) const {
  if (downloaded_ != nullptr) *downloaded_ += bytes;
}

std::vector<Lsn> BucketSource::bases() const {
  std::vector<Lsn> lsns;
  lsns.reserve(snapshots_.size() + 1);
  for (const SnapshotRef& snapshot : snapshots_) lsns.push_back(snapshot.lsn);
  if (from_ == Lsn(0)) lsns.emplace_back(0);
  return lsns;
}

Result<void> BucketSource::fetch(std::size_t index, tables::Snapshots& into) {
  TRY(manifest, repository_.manifest(keys_, partition_, snapshots_.at(index)));
  tables::SnapshotManifest local{.partition = partition_, .applied = manifest.lsn, .files = {}};
  for (const StoredFile& stored : manifest.files) local.files.push_back(stored.file);
  TRY(folder, into.begin_receiving(local));
  for (const StoredFile& stored : manifest.files) {
    TRY(file, into.disk().open(folder + "/" + stored.file.name, io::Open::create_new));
    TRY_VOID(
        repository_.read_file(keys_, partition_, stored,
                              [this, out = file.get()](std::uint64_t at, std::string_view piece) {
                                count(piece.size());
                                return out->write(at, as_bytes(piece));
                              }));
    TRY_VOID(file->sync());
  }
  return into.received(local);
}

// The one that reaches furthest.
std::optional<Segment> BucketSource::segment_with(Lsn lsn) const {
  const auto after = std::ranges::upper_bound(segments_, lsn, {}, &Segment::first);
  if (after == segments_.begin() || std::prev(after)->last < lsn) return std::nullopt;
  return *std::prev(after);
}

Result<void> BucketSource::list_until_found(Lsn lsn) {
  for (int listings = 0; !segment_with(lsn) && listings < listings_max; ++listings) {
    io::Fibers& fibers = repository_.fibers();
    if (listings > 0) TRY_VOID(fibers.sleep_until(fibers.now() + listing_pause));
    TRY(listed, repository_.segments(keys_, partition_, damaged_.empty() ? lsn : Lsn(1), cut_));
    segments_.clear();
    for (const Segment& segment : listed) {
      if (std::ranges::find(damaged_, segment) != damaged_.end()) continue;
      if (!segments_.empty() && segments_.back().first == segment.first) segments_.pop_back();
      if (segments_.empty() || segment.last > segments_.back().last) segments_.push_back(segment);
    }
    if (!damaged_.empty()) break;
  }
  return {};
}

Result<Source::Records> BucketSource::read(Lsn from) {
  if (from > cut_) return Records();
  Error error{Code::corrupt, "no object under " + keys_.segments(partition_) +
                                 " has the log record at LSN " + std::to_string(from.raw())};
  // Two leaders may have uploaded the same records, so a damaged segment may have a substitute.
  while (true) {
    TRY_VOID(list_until_found(from));
    const std::optional<Segment> segment = segment_with(from);
    if (!segment) return std::unexpected(error);
    Result<Records> records = read_ahead(from);
    if (records || records.error().code != Code::corrupt) return records;
    error = records.error();
    damaged_.push_back(*segment);
    segments_.clear();
  }
}

// An error is that of the first segment. A later one that fails is read again by the next call.
Result<Source::Records> BucketSource::read_ahead(Lsn from) {
  std::vector<Segment> wanted;
  for (Lsn next = from; next <= cut_ && wanted.size() < parallel_;
       next = wanted.back().last.next()) {
    const std::optional<Segment> segment = segment_with(next);
    if (!segment) break;
    wanted.push_back(*segment);
  }
  std::vector<Result<std::vector<std::string>>> bodies(wanted.size());
  TRY_VOID(for_each_index(repository_.fibers(), "backup.read", wanted.size(), wanted.size(),
                          [&](std::size_t i) -> Result<void> {
                            bodies[i] = repository_.records(keys_, partition_, wanted[i]);
                            return {};
                          }));
  if (!bodies.front()) return std::unexpected(bodies.front().error());

  Records records;
  std::size_t bytes = 0, largest = 1;
  for (std::size_t i = 0; i < wanted.size() && bodies[i]; ++i) {
    const std::size_t before = bytes;
    for (Lsn lsn = from + records.size(); lsn <= std::min(wanted[i].last, cut_); lsn = lsn.next()) {
      records.emplace_back(lsn, std::move((*bodies[i])[lsn - wanted[i].first]));
      bytes += records.back().second.size();
    }
    largest = std::max(largest, bytes - before);
  }
  count(bytes);
  parallel_ = std::clamp<std::size_t>(knob("backup.read_ahead_bytes", read_ahead_bytes) / largest,
                                      1, std::min(parallel_ * 2, parallel_max));
  return records;
}

}  // namespace perdure::backup
