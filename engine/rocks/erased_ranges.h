// Keeps the cost of erasing a range proportional to that range, and not to its family.
//
// Every range tombstone must be compacted to the last level before the next export. A range with
// few rows is therefore erased row by row, and ranges that lie far apart are compacted apart.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "engine/io/tables.h"
#include "engine/rocks/run_layout.h"

namespace rocksdb {
class ColumnFamilyHandle;
class DB;
}  // namespace rocksdb

namespace perdure::rocks {

// Returns a run with the same effect, in which each range of at most `rows_max` stored rows is
// replaced by erasures of those rows. It borrows from `run` and from `keys`, which this fills.
io::Run without_small_ranges(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                             const io::Run& run, std::size_t rows_max,
                             std::deque<std::string>& keys);

// Sorts the spans, and joins those that have less than `gap_bytes` of stored data between them.
std::vector<KeySpan> join_neighbours(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                                     std::vector<KeySpan> spans, std::uint64_t gap_bytes);

// An estimate for the keys in [from, to), or 0 if there is none.
std::uint64_t stored_bytes_of(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                              const io::EraseRange& range);

}  // namespace perdure::rocks
