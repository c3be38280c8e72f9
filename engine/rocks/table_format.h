// How SST files are laid out, and how their blocks are cached.
//
// Filters and indexes lie in the block cache, so memory does not grow with the data. They are cut
// into partitions of 4 KiB, so a miss reads one small block and the hot key ranges stay cached.
// Only the top level of each file, and all of a small file at level 0, is pinned.
#pragma once

#include <memory>

#include "engine/rocks/database.h"

namespace rocksdb {
class SliceTransform;
class TableFactory;
}  // namespace rocksdb

namespace perdure::rocks {

// Each result has a block cache of its own.
std::shared_ptr<rocksdb::TableFactory> table_factory_of(const Options& options);

// Null if there is no prefix. With one, an iterator that may leave it needs `total_order_seek`.
std::shared_ptr<const rocksdb::SliceTransform> prefix_extractor_of(ScannedPrefix prefix);

}  // namespace perdure::rocks
