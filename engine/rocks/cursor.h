// engine/rocks/cursor.h
//
// Scans that end with an error where a block cannot be read.
//
// An iterator of RocksDB 7.8 that heeds range tombstones does not: when the first block of a
// level's next file is damaged it leaves the rest of that level out, and says ok (mended upstream
// by pull requests 11782 and 11786).  One that ignores them reports it.  So:
//
//     no tombstones   as nearly always, for each export compacts them away: that one gives the rows
//     some            the other gives the rows, and that one walks beside it for its errors
//
// A few rows within a ScannedPrefix are read like a single row: through the filters and the block
// cache, and at once. That needs a family without range tombstones.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "engine/rocks/core.h"

namespace perdure::rocks {

// Of one family; for any thread.
class Cursors {
 public:
  Cursors(Offload& offload, Core& core) : offload_(offload), core_(core) {}

  // Blocks; the cursor's next() parks.
  std::unique_ptr<io::Cursor> open(Core::Handle family, std::string_view from, std::string_view to);
  // Does not block. Null unless the cache has a few rows within a prefix, or shows there are none.
  std::unique_ptr<io::Cursor> open_cached(Core::Handle family, std::string_view from,
                                          std::string_view to);

 private:
  std::unique_ptr<io::Cursor> read_few(Core::Handle family, std::string_view from,
                                       std::string_view to, bool may_block);
  bool is_without_tombstones(std::uint64_t version);
  bool may_have_tombstones(Core::Handle family, std::uint64_t version);

  Offload& offload_;
  Core& core_;
  SpinLock lock_;
  // The latest versions of its set of files that were seen to have none, and some.
  std::uint64_t without_ = 0, with_ = 0;
};

}  // namespace perdure::rocks
