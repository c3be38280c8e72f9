// engine/io/tables.h
//
// Ordered key-value families on disk, one for each partition.  They hold no truth:
// the log does (design section 1), so the only way in is a whole checkpoint.
//
// Promised   ingest() is atomic: after a crash a family holds all of a run or nothing
//            of it; after ok it is durable.  A cursor sees the family as it was when
//            the cursor was made.  Keys order as unsigned bytes.
// Allowed    Any call but peek() may park, take long, or fail.  A family whose files
//            rot answers `corrupt`; the cure is drop() and a replay or an import.
// Not here   single puts, a write-ahead log, transactions.
//
// One writer a family: calls of ingest() must not overlap.  Folders of exports are
// relative to the data directory, like the paths of io/disk.h, and seen by it.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/result.h"

namespace perdure::io {

// One change of a run.  A run is sorted by key, each key once; the ranges to erase
// are sorted, do not touch, and are applied first, then the changes.  All bytes are
// borrowed until ingest() returns: a checkpoint is large, and is not copied.
struct Change {
  std::string_view key;
  std::optional<std::string_view> value;  // absent: erase
};
struct EraseRange {
  std::string_view from, to;  // [from, to), not empty
};
struct Run {
  std::vector<EraseRange> erase_ranges;
  std::vector<Change> changes;
  // A hint that changes no result; empty: none. The rows from this key on are large, are written
  // once, and their keys ascend from run to run.
  std::string appended_from = {};
};

// The checksum is hash64() of each piece of `piece_bytes`, seeded with that of the piece before.
struct FileDigest {
  static constexpr std::size_t piece_bytes = 1 << 20;
  std::uint64_t size = 0;
  std::uint64_t checksum = 0;
};

enum class Peek { value, absent, unknown };  // unknown: only the disk can tell

class Cursor {
 public:
  virtual ~Cursor() = default;
  // The next rows in key order, about `bytes_max` of them (at least one); empty at the end.
  virtual Result<std::vector<std::pair<std::string, std::string>>> next(std::size_t bytes_max) = 0;
};

class Family {
 public:
  virtual ~Family() = default;
  // Memory only, never parks: what the caches can say.
  virtual Peek peek(std::string_view key, std::string& value) = 0;
  virtual Result<std::optional<std::string>> get(std::string_view key) = 0;
  // Several in one trip, answered in the order asked; together they need be of no one moment.
  virtual Result<std::vector<std::optional<std::string>>> get_all(
      const std::vector<std::string>& keys);
  virtual Result<std::unique_ptr<Cursor>> scan(std::string_view from, std::string_view to) = 0;
  virtual Result<void> ingest(Run run) = 0;
  // Takes one step of bounded size towards dropping the erased and overwritten rows from the files.
  // Returns false if nothing was left to do. It must not overlap an ingest().
  virtual Result<bool> reclaim() { return false; }
  // Writes a copy of the family as it is now into a new folder (hard links where the
  // world has them), with all that import_family() needs.
  virtual Result<void> export_to(std::string_view folder) = 0;
  // A file of such a folder: will no export of this family, as long as the process lives, have
  // other bytes under that name?  Then it need be read but once.
  virtual bool is_final(std::string_view exported_file) const {
    (void)exported_file;
    return false;
  }
  // Of such a file, if the family computed it while it wrote the file. Never parks.
  virtual std::optional<FileDigest> digest_of(std::string_view /*exported_file*/) const {
    return std::nullopt;
  }
  // The files that hold the family now. A family that is kept in memory has none.
  virtual Result<std::vector<std::string>> files() { return std::vector<std::string>(); }
  // Checks every block of one of them, bypassing the family's caches. Returns the bytes read: 0 if
  // the family no longer has the file. Error: corrupt; any other may pass.
  virtual Result<std::uint64_t> verify_file(std::string_view /*name*/) { return 0; }
  // Starts background compactions of all that was ingested more than `age` ago, which removes the
  // rows that it erased or overwrote from the files. It does not wait for them.
  virtual Result<void> compact_older_than(std::chrono::seconds /*age*/) { return {}; }
  // Whether export_to() would first have to compact erased ranges. Never parks.
  virtual bool is_export_slow() const { return false; }
  // Does that compaction now. It must not start during an ingest(), but one may start during it.
  virtual Result<void> prepare_export() { return {}; }
};

class Tables {
 public:
  virtual ~Tables() = default;
  // Made if absent; whether list() knows one that never held anything is left open.
  virtual Result<std::unique_ptr<Family>> open(std::string_view family) = 0;
  virtual Result<void> drop(std::string_view family) = 0;  // fine when absent; none open
  // Makes the family from an exported folder; `conflict` when it exists.
  virtual Result<void> import_family(std::string_view family, std::string_view folder) = 0;
  // Reads all of an exported folder.  `corrupt`: import_family() would say so, too.  Its files may
  // have rotted before they were exported, so no checksum that was taken of them later can tell.
  virtual Result<void> verify_export(std::string_view folder) = 0;
  // The same for one of its files. Returns whether the file has checksums of its own to check.
  virtual Result<bool> verify_exported_file(std::string_view /*path*/) { return false; }
  virtual Result<std::vector<std::string>> list() = 0;
};

}  // namespace perdure::io
