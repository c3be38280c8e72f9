// Verifies SST files.
#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>

#include "engine/rocks/core.h"
#include "engine/rocks/meta_blocks.h"
#include "engine/rocks/table_format.h"

namespace perdure::rocks {

std::map<std::string, std::uint64_t> Core::live_files(Handle family) {
  rocksdb::ColumnFamilyMetaData metadata;
  db_->GetColumnFamilyMetaData(family, &metadata);
  std::map<std::string, std::uint64_t> sizes;
  for (const rocksdb::LevelMetaData& level : metadata.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) sizes[file.name.substr(1)] = file.size;
  }
  return sizes;
}

// The reader verifies the partitions of the index and the filter as it loads them into its cache,
// so that cache must be new. VerifyChecksum() does not use the cache.
Result<void> Core::verify_sst(const std::string& path) {
  TRY_VOID(verify_meta_blocks(*env_, path));
  rocksdb::Options options(*database_options_, *family_options_);
  options.table_factory = table_factory_of({.data_folder = {}, .block_cache_bytes = 1 << 20});
  rocksdb::SstFileReader reader(options);
  rocksdb::Status status = reader.Open(path);
  if (status.ok()) status = reader.VerifyChecksum();
  if (!status.ok()) return std::unexpected(error_of(status, "cannot verify " + path));
  return {};
}

Result<std::uint64_t> Core::verify_file(Handle family, const std::string& name) {
  Result<void> verified = verify_sst(database_folder_ + "/" + name);
  const std::map<std::string, std::uint64_t> live = live_files(family);
  const auto file = live.find(name);
  if (file == live.end()) return 0;  // a compaction has deleted it
  TRY_VOID(std::move(verified));
  return file->second;
}

Result<bool> Core::verify_exported_file(std::string_view path) {
  if (!path.ends_with(".sst")) return false;
  TRY_VOID(verify_sst(options_.data_folder + "/" + std::string(path)));
  return true;
}

}  // namespace perdure::rocks
