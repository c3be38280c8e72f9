// engine/tables/snapshots.h
//
// Copies of a partition's checkpoints on the node's own disk, so that the log can be
// trimmed: the newest two, and those that another node reads.
//
//     snapshots/<partition>/<lsn>-<n>/rows/...    what io::Family::export_to() wrote
//                                    /manifest    written last: what it is, and checksums
//
// A snapshot counts when its manifest is whole, and is used when every file matches it.
// trim_point() is the position of the *older* one: should the newer turn out damaged,
// the older and the log behind it still give everything.
//
// Only evidence of damage condemns a snapshot.  One that could not be read or synced because of an
// error that may pass is *unverified*: it does not count towards trim_point(), it is tried again
// before a restore, and it stays on disk until two snapshots reach at least as far.
//
// The position is a lower bound; the rows say for themselves how far they go (the
// applied LSN is one of them), and replay begins there.
//
// take() must not overlap a write_frozen() of the same partition.  One shard's.
// Not here: buckets, fetching from a peer, when to take one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/result.h"
#include "engine/io/disk.h"
#include "engine/io/tables.h"
#include "engine/io/trace.h"
#include "engine/wire/codec.h"

namespace perdure::tables {

struct SnapshotFile {
  std::string name;
  std::uint64_t size = 0;
  std::uint64_t checksum = 0;
  static constexpr auto fields = wire::list(wire::field(1, "name", &SnapshotFile::name),
                                            wire::field(2, "size", &SnapshotFile::size),
                                            wire::field(3, "checksum", &SnapshotFile::checksum));
  friend bool operator==(const SnapshotFile&, const SnapshotFile&) = default;
};

struct SnapshotManifest {
  static constexpr std::uint32_t version_now = 1;
  std::uint32_t version = version_now;
  PartitionId partition;
  Lsn applied;
  std::uint64_t number = 0;  // of this partition's snapshots, in the order they were taken
  std::vector<SnapshotFile> files;
  static constexpr auto fields =
      wire::list(wire::field(1, "version", &SnapshotManifest::version),
                 wire::field(2, "partition", &SnapshotManifest::partition),
                 wire::field(3, "applied", &SnapshotManifest::applied),
                 wire::field(4, "number", &SnapshotManifest::number),
                 wire::field(5, "files", &SnapshotManifest::files));
  friend bool operator==(const SnapshotManifest&, const SnapshotManifest&) = default;
};

class Snapshots {
 public:
  static constexpr std::size_t kept_max = 2;

  Snapshots(io::Disk& disk, io::Trace& trace, PartitionId partition,
            std::string_view root = "snapshots");

  // Finds what is there.  What has no whole manifest is told, passed over, and removed
  // after the next take().  An error that may pass leaves its snapshot unverified.
  Result<void> open();

  // Exports the family, whose checkpoint reaches `applied`, and forgets the oldest.
  Result<SnapshotManifest> take(io::Family& family, Lsn applied);

  // The same, but all earlier snapshots go, even newer ones.  On an error they all stay.
  Result<SnapshotManifest> take_replacing_all(io::Family& family, Lsn applied);

  // One that was taken elsewhere: gives it a number of this partition's, and the folder for its
  // files; when they are there and synced, received() checks them and it counts as taken.
  Result<std::string> begin_receiving(SnapshotManifest& snapshot);
  Result<void> received(const SnapshotManifest& snapshot);

  // Another node copies it, which may take longer than it is one of the newest two.  So it stays,
  // and the log behind it, until nobody has read it from one take() to the next.
  void is_read(std::uint64_t number) { read_.insert(number); }
  // Lets old ones go even while other nodes read them: for a disk that is full.
  void forget_readers();

  // A pinned folder stays on disk after its snapshot is forgotten.  It does not delay trimming.
  void pin(const std::string& folder) { pinned_.insert(folder); }
  void unpin(const std::string& folder) { pinned_.erase(folder); }

  // Up to here the log is no longer needed.  Absent until two are kept.
  std::optional<Lsn> trim_point() const;
  const std::vector<SnapshotManifest>& kept() const { return kept_; }  // oldest first
  // Old, damaged or unfinished folders, which the next snapshot removes.
  bool has_leftovers() const { return !leftovers_.empty(); }

  // Reads every file.  Errors: corrupt, with the file's name; the disk's.
  Result<void> verify(const SnapshotManifest& snapshot);
  // Reads the manifest again. Errors: the same.
  Result<void> verify_manifest(const SnapshotManifest& snapshot);

  // Whether the log may have been trimmed on the strength of these snapshots, verified or not.
  bool log_may_be_trimmed() const { return kept_.size() + unverified_.size() >= kept_max; }

  // Whether a `wanted` snapshot could be restored: it reads every block.  False means that all
  // are damaged.  Error: none is whole, and an error that may pass leaves one in doubt.
  using Filter = std::function<bool(const SnapshotManifest&)>;
  Result<bool> has_whole_one(io::Tables& tables, const Filter& wanted);

  // Makes the family from the newest one that verifies.  Those that it finds damaged are kept no
  // longer.  Errors: not_found when all are damaged, with the reason of the last; conflict when
  // the family exists; any other is an error that may pass, and the caller tries again.
  Result<SnapshotManifest> restore(io::Tables& tables, std::string_view family);

  // Keeps it no longer.  Its files may match the manifest and be damaged all the same: they are
  // links to those of the family, which may have rotted before the snapshot was taken.
  void distrust(SnapshotManifest snapshot);
  // Deletes every snapshot of the partition. Precondition: no Snapshots of it is open.
  Result<void> remove_all();

  std::string folder_of(const SnapshotManifest& snapshot) const;
  io::Disk& disk() const { return disk_; }

 private:
  struct Unverified {
    std::string folder;
    Lsn applied;  // from the folder's name
  };

  Result<SnapshotManifest> take(io::Family& family, Lsn applied, bool replaces_all);
  Result<void> load(const Unverified& candidate);
  Result<void> load_unverified();
  void insert(SnapshotManifest snapshot);
  Result<SnapshotManifest> find(const std::string& folder);
  Result<SnapshotManifest> read_manifest(const std::string& folder);
  Result<void> write_manifest(const SnapshotManifest& snapshot);
  Result<void> sync_names_above();  // of folders of snapshots
  Result<SnapshotFile> look_at(const std::string& folder, std::string name);
  Result<std::vector<SnapshotFile>> look_at_new(const io::Family& family, const std::string& rows);
  Result<void> make_folders(const SnapshotManifest& snapshot);
  Result<void> keep(const SnapshotManifest& snapshot, bool replaces_all = false);
  void forget_old();
  void remove_leftovers();
  void skip(const std::string& folder, const Error& why);

  io::Disk& disk_;
  io::Trace& trace_;
  const PartitionId partition_;
  const std::string root_, folder_;
  std::vector<SnapshotManifest> kept_;  // by position, then by number
  std::vector<Unverified> unverified_;
  std::set<std::uint64_t> read_;        // numbers, since the last take
  std::vector<std::string> leftovers_;  // folders to be removed: old, damaged or unfinished
  std::uint64_t next_number_ = 1;
  std::set<std::string> pinned_;
  // Files of the last take, by name, that need not be read again.
  std::map<std::string, SnapshotFile> final_;
};

}  // namespace perdure::tables
