#include "engine/rocks/table_format.h"

#include <rocksdb/cache.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <string>
#include <utility>

namespace perdure::rocks {
namespace {

// A new invocation id is looked up in every file at level 0, so each filter must seldom err.
constexpr double bloom_bits = 16;  // per key: wrong less than once in 1000 times
constexpr std::size_t large_cache_bytes = std::size_t{256} << 20;

rocksdb::BlockBasedTableOptions whole_table_options(const Options& options) {
  rocksdb::BlockBasedTableOptions table;
  // A block that is larger than its part of the cache would empty that part.
  const int shard_bits = options.block_cache_bytes < large_cache_bytes ? 2 : 4;
  table.block_cache = rocksdb::NewLRUCache(options.block_cache_bytes, shard_bits);
  table.block_size = 8 << 10;
  table.checksum = rocksdb::kXXH3;  // Debian's CRC32C is the slow one
  table.format_version = 5;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(bloom_bits));
  // The default from RocksDB 9.2 on trusts malloc_usable_size(), which is false in the simulator.
  table.optimize_filters_for_memory = false;
  table.cache_index_and_filter_blocks = true;
  table.metadata_cache_options = {
      .top_level_index_pinning = rocksdb::PinningTier::kAll,
      .partition_pinning = rocksdb::PinningTier::kFlushedAndSimilar,
      .unpartitioned_pinning = rocksdb::PinningTier::kFlushedAndSimilar};
  return table;
}

rocksdb::BlockBasedTableOptions with_partitions(rocksdb::BlockBasedTableOptions table) {
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  return table;
}

// Chooses the layout for each new file, because RocksDB 7.8 cannot change it in an open database.
// A file says which layout it has, so either factory reads both.
class SwitchingTableFactory final : public rocksdb::TableFactory {
 public:
  SwitchingTableFactory(const rocksdb::BlockBasedTableOptions& whole,
                        std::function<bool()> may_partition)
      : options_(whole),
        whole_(rocksdb::NewBlockBasedTableFactory(whole)),
        partitioned_(rocksdb::NewBlockBasedTableFactory(with_partitions(whole))),
        may_partition_(std::move(may_partition)) {}

  const char* Name() const override { return whole_->Name(); }
  const rocksdb::Customizable* Inner() const override { return whole_.get(); }
  bool IsDeleteRangeSupported() const override { return whole_->IsDeleteRangeSupported(); }
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 908
  std::unique_ptr<rocksdb::TableFactory> Clone() const override {
    return std::make_unique<SwitchingTableFactory>(options_, may_partition_);
  }
#endif

  using rocksdb::TableFactory::NewTableReader;
  rocksdb::Status NewTableReader(const rocksdb::ReadOptions& read,
                                 const rocksdb::TableReaderOptions& options,
                                 std::unique_ptr<rocksdb::RandomAccessFileReader>&& file,
                                 std::uint64_t file_size,
                                 std::unique_ptr<rocksdb::TableReader>* reader,
                                 bool prefetches) const override {
    return whole_->NewTableReader(read, options, std::move(file), file_size, reader, prefetches);
  }
  rocksdb::TableBuilder* NewTableBuilder(const rocksdb::TableBuilderOptions& options,
                                         rocksdb::WritableFileWriter* file) const override {
    const bool partitions = may_partition_ && may_partition_();
    return (partitions ? partitioned_ : whole_)->NewTableBuilder(options, file);
  }

 private:
  const rocksdb::BlockBasedTableOptions options_;
  const std::unique_ptr<rocksdb::TableFactory> whole_, partitioned_;
  const std::function<bool()> may_partition_;
};

// A file records the name. RocksDB searches one with another name, or none, without its filter.
class PrefixExtractor final : public rocksdb::SliceTransform {
 public:
  explicit PrefixExtractor(ScannedPrefix prefix)
      : prefix_(prefix),
        name_("perdure.Prefix." + std::to_string(static_cast<unsigned char>(prefix.first_byte)) +
              "." + std::to_string(prefix.bytes)) {}

  const char* Name() const override { return name_.c_str(); }
  bool InDomain(const rocksdb::Slice& key) const override {
    return prefix_.covers({key.data(), key.size()});
  }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override {
    return {key.data(), prefix_.bytes};
  }

 private:
  const ScannedPrefix prefix_;
  const std::string name_;
};

}  // namespace

std::shared_ptr<const rocksdb::SliceTransform> prefix_extractor_of(ScannedPrefix prefix) {
  return prefix.bytes == 0 ? nullptr : std::make_shared<PrefixExtractor>(prefix);
}

std::shared_ptr<rocksdb::TableFactory> table_factory_of(const Options& options) {
  return std::make_shared<SwitchingTableFactory>(whole_table_options(options),
                                                 options.may_partition_indexes);
}

}  // namespace perdure::rocks
