// Reads and writes the objects of format.h in a bucket. It verifies what it reads, and repeats a
// request that fails for a reason that may pass. All calls park.
//
// Errors of all calls: those of io::Objects; corrupt, naming the object; invalid, for a format that
// this release does not know. An object that the catalog names and the bucket lacks is `corrupt`.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/backup/format.h"
#include "engine/io/fibers.h"
#include "engine/io/objects.h"

namespace perdure::backup {

struct StoredCatalog {
  Catalog catalog;
  std::string etag;  // empty: it is not in the bucket yet
};

class Repository {
 public:
  // A call gives up after `timeout`, plus the time that its data takes on a slow link.
  Repository(io::Objects& objects, io::Fibers& fibers, Duration timeout)
      : objects_(objects), fibers_(fibers), timeout_(timeout) {}

  Result<std::vector<std::uint64_t>> clusters();  // that have a catalog
  // Also those whose catalog is lost. Sorted.
  Result<std::vector<std::uint64_t>> clusters_with_objects();
  Result<std::vector<std::uint64_t>> copied_points(std::uint64_t cluster);  // their numbers, sorted
  // Whether the store refuses a write whose condition does not hold.
  Result<bool> honours_conditions(const Keys&);
  // Error: not_found. If the catalog is corrupt, `etag_out` still receives its etag.
  Result<StoredCatalog> catalog(std::uint64_t cluster, std::string* etag_out = nullptr);
  // The newest intact copy in points/. Error: not_found.
  Result<Catalog> catalog_copy(std::uint64_t cluster);
  // Tries once. Returns the new etag. Error: conflict, if the stored etag is not `replaces`.
  Result<std::string> put_catalog(const Catalog&, const std::string& replaces);

  Result<std::string> get(const std::string& key);
  Result<void> put(const std::string& key, std::string_view body);
  Result<std::vector<std::string>> list(const std::string& prefix);  // without the prefix
  Result<void> remove(const std::string& key);

  Result<StoredManifest> manifest(const Keys&, PartitionId, const SnapshotRef&);
  Result<std::vector<Segment>> segments(const Keys&, PartitionId);  // sorted; may lag
  // The same, but it may leave out segments that have none of the records `first` to `last`.
  Result<std::vector<Segment>> segments(const Keys&, PartitionId, Lsn first, Lsn last);
  Result<std::vector<std::string>> records(const Keys&, PartitionId, Segment);

  // Passes a table file to `sink` piece by piece. The checksum is verified at the end.
  using Sink = std::function<Result<void>(std::uint64_t at, std::string_view piece)>;
  Result<void> read_file(const Keys&, PartitionId, const StoredFile&, const Sink& sink);
  // Tries once, because `source` cannot be read twice.
  Result<void> put_file(const Keys&, PartitionId, const StoredFile&,
                        const io::Objects::Source& source, Duration extra_time);

  io::Fibers& fibers() const { return fibers_; }
  // Empty unless a request has outlasted its deadline. One to a folder cannot be interrupted.
  std::string why_hung() const;

 private:
  // At least the keys in (after, until]. An empty bound is open. Each page has its own deadline.
  Result<std::vector<std::string>> list(const std::string& prefix, const std::string& after,
                                        const std::string& until);
  Instant deadline_for(std::uint64_t bytes) const;
  template <class Request>
  auto watched(Instant deadline, Request request) -> decltype(request(Instant()));
  template <class Request>
  auto with_retries(std::uint64_t bytes, Request request) -> decltype(request(Instant()));

  io::Objects& objects_;
  io::Fibers& fibers_;
  const Duration timeout_;
  std::multiset<Instant> deadlines_;  // of the requests in flight
};

}  // namespace perdure::backup
