#include "engine/backup/verify.h"

#include <algorithm>
#include <map>
#include <utility>

#include "engine/backup/parallel.h"
#include "engine/backup/snapshot_upload.h"

namespace perdure::backup {
namespace {

constexpr std::size_t verified_at_a_time = 8;  // partitions
constexpr Duration relisting_pause = std::chrono::seconds(1);

bool covers(const std::vector<Segment>& segments, Lsn from, Lsn cut) {
  for (const Segment& segment : segments) {
    if (segment.first <= from.next()) from = std::max(from, segment.last);
  }
  return from >= cut;
}

class Verifier {
 public:
  Verifier(Repository& repository, const Catalog& catalog, const std::vector<Point>& points,
           const VerifyOptions& options)
      : repository_(repository),
        catalog_(catalog),
        points_(points),
        options_(options),
        keys_(catalog.cluster) {
    result_.restorable.assign(points.size(), true);
  }

  Result<Verification> run(const VerifyProgress& progress) {
    for (std::size_t i = 0; i < points_.size(); ++i) {
      if (points_[i].schema_version == 0) continue;
      const std::string key = keys_.schema(points_[i].schema_version);
      TRY(intact, check_once(key, [&]() -> Result<void> {
            TRY(schema, repository_.get(key));
            result_.bytes += schema.size();
            return {};
          }));
      if (!intact) result_.restorable[i] = false;
      if (!intact) result_.has_damaged_schema = true;
    }
    TRY_VOID(check_copies());
    std::size_t done = 0;
    const auto check = [&](std::size_t p) -> Result<void> {
      TRY_VOID(check_partition(PartitionId(p)));
      progress(++done, result_.bytes);
      return {};
    };
    TRY_VOID(for_each_index(repository_.fibers(), "backup.verify", catalog_.partitions(),
                            verified_at_a_time, check));
    std::ranges::sort(result_.problems);
    result_.problems.erase(std::ranges::unique(result_.problems).begin(), result_.problems.end());
    return std::move(result_);
  }

 private:
  template <class Read>
  Result<bool> check_once(const std::string& key, Read read) {
    if (const auto known = intact_.find(key); known != intact_.end()) return known->second;
    const Result<void> done = read();
    if (!done && done.error().code != Code::corrupt) return std::unexpected(done.error());
    if (!done) result_.problems.push_back(done.error().detail);
    return intact_[key] = done.has_value();
  }

  bool reads_data() const { return repository_.fibers().now() < options_.read_until; }

  Result<void> count(std::uint64_t bytes) {
    result_.bytes += bytes;
    return options_.throttle != nullptr ? options_.throttle->wait(bytes) : Result<void>();
  }

  // The copy of each point, and the newest one, which stands in for a lost catalog.
  Result<void> check_copies() {
    TRY(copies, repository_.copied_points(catalog_.cluster));
    for (const Point& point : catalog_.points) {
      const bool is_wanted = &point == &catalog_.points.back() ||
                             std::ranges::count(points_, point.number, &Point::number) > 0;
      if (!is_wanted || !std::ranges::binary_search(copies, point.number)) continue;
      const std::string key = keys_.point(point.number);
      TRY(intact, check_once(key, [&]() -> Result<void> {
            TRY(copy, repository_.get(key));
            return count(copy.size());
          }));
      if (!intact) result_.damaged_copies.push_back(point.number);
    }
    return {};
  }

  Result<std::vector<Segment>> list_log(PartitionId partition) {
    const std::size_t p = partition.raw();
    Lsn first(UINT64_MAX), last;
    for (const Point& point : points_) {
      first = std::min(first, point.from[p].next());
      last = std::max(last, point.cut[p]);
    }
    io::Fibers& fibers = repository_.fibers();
    for (const Instant settled = fibers.now() + options_.listing_lag;;) {
      const bool is_last = fibers.now() >= settled;
      TRY(segments, repository_.segments(keys_, partition, first, last));
      const auto is_listed = [&](const Point& point) {
        return covers(segments, point.from[p], point.cut[p]);
      };
      if (is_last || std::ranges::all_of(points_, is_listed)) return std::move(segments);
      TRY_VOID(fibers.sleep_until(fibers.now() + relisting_pause));
    }
  }

  Result<void> check_partition(PartitionId partition) {
    TRY(segments, list_log(partition));
    for (std::size_t i = 0; i < points_.size(); ++i) {
      TRY(complete_after, check_log(partition, points_[i], segments));
      bool restorable = complete_after == Lsn(0);
      for (const SnapshotRef& snapshot : snapshots_for(catalog_, points_[i], partition)) {
        TRY(intact, check_snapshot(partition, snapshot));
        if (!intact) result_.damaged_partitions.insert(partition);
        restorable = restorable || (intact && snapshot.lsn >= complete_after);
      }
      if (!restorable) result_.restorable[i] = false;
    }
    return {};
  }

  // Returns the LSN after which the point's log is complete and intact.
  Result<Lsn> check_log(PartitionId partition, const Point& point,
                        const std::vector<Segment>& segments) {
    const Lsn cut = point.cut[partition.raw()];
    if (point.from[partition.raw()] == cut) return cut;
    Lsn complete_after = point.from[partition.raw()];
    Lsn covered = complete_after, listed = complete_after;
    const auto note_missing = [&](Lsn through) {
      if (through <= listed) return;
      result_.damaged_partitions.insert(partition);
      result_.problems.push_back("no object under " + keys_.segments(partition) +
                                 " has the log records " + std::to_string(listed.raw() + 1) +
                                 " to " + std::to_string(through.raw()));
    };
    for (const Segment& segment : segments) {
      if (segment.first > cut || segment.last <= point.from[partition.raw()]) continue;
      note_missing(segment.first.prev());
      listed = std::max(listed, segment.last);
      TRY(intact, check_once(keys_.segment(partition, segment), [&]() -> Result<void> {
            if (!reads_data()) return {};
            TRY(records, repository_.records(keys_, partition, segment));
            std::uint64_t bytes = 0;
            for (const std::string& record : records) bytes += record.size();
            return count(bytes);
          }));
      if (!intact) {
        result_.damaged_partitions.insert(partition);
        continue;
      }
      if (segment.first.prev() > covered) complete_after = segment.first.prev();
      covered = std::max(covered, segment.last);
    }
    note_missing(cut);
    return covered >= cut ? complete_after : cut;
  }

  Result<bool> check_snapshot(PartitionId partition, const SnapshotRef& snapshot) {
    const std::string key = keys_.manifest(partition, snapshot);
    if (const auto known = intact_.find(key); known != intact_.end()) return known->second;
    std::vector<StoredFile> files;
    TRY(intact, check_once(key, [&]() -> Result<void> {
          TRY(manifest, repository_.manifest(keys_, partition, snapshot));
          files = std::move(manifest.files);
          return {};
        }));
    const auto counted = [this](std::uint64_t, std::string_view piece) {
      return count(piece.size());
    };
    std::optional<std::vector<std::string>> listed;
    for (const StoredFile& file : files) {
      TRY(file_is_intact, check_once(keys_.file(partition, file), [&]() -> Result<void> {
            const std::string prefix = keys_.snapshots(partition);
            if (!listed && !reads_data()) {
              TRY(names, repository_.list(prefix));
              listed = std::move(names);
            }
            if (listed && std::ranges::binary_search(
                              *listed, keys_.file(partition, file).substr(prefix.size())))
              return {};
            return repository_.read_file(keys_, partition, file, counted);
          }));
      intact = intact && file_is_intact;
    }
    return intact_[key] = intact;
  }

  Repository& repository_;
  const Catalog& catalog_;
  const std::vector<Point>& points_;
  const VerifyOptions options_;
  const Keys keys_;
  std::map<std::string, bool> intact_;  // by key; a manifest stands for its whole snapshot
  Verification result_;
};

}  // namespace

Result<Verification> verify(Repository& repository, const Catalog& catalog,
                            const std::vector<Point>& points, const VerifyProgress& progress,
                            const VerifyOptions& options) {
  return Verifier(repository, catalog, points, options).run(progress);
}

}  // namespace perdure::backup
