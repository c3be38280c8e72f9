#include "sim/perdure/libraries.h"

#include <fmt/format.h>
#include <lz4.h>
#include <nghttp2/nghttp2.h>
#include <rocksdb/version.h>
#include <sqlite3.h>
#include <zstd.h>

#include "engine/schedule/zone_data.h"

namespace perdure::sim {

// They decide the bytes of files and frames, the order of a query's reads, and when a schedule
// ticks.
std::string library_versions() {
  return fmt::format("RocksDB {}, nghttp2 {}, SQLite {}, zstd {}, LZ4 {}, tzdata {}",
                     rocksdb::GetRocksVersionAsString(), nghttp2_version(0)->version_str,
                     sqlite3_libversion(), ZSTD_versionString(), LZ4_versionString(),
                     schedule::embedded_zones_version());
}

}  // namespace perdure::sim
