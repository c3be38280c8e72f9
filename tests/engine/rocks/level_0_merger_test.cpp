// The merger against a plain RocksDB, whose listener runs on the thread of the merge.
#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <cstdlib>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "engine/base/bytes.h"
#include "engine/rocks/level_0.h"

namespace perdure::rocks::level_0_merger_test {
namespace {

// A merge deletes its inputs as its last step.
struct AtEndOfMerge final : rocksdb::EventListener {
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& /*info*/) override {
    if (action) std::exchange(action, {})();
  }
  std::function<void()> action;
};

TEST(Level0Merger, MergesTheFilesThatArriveWhileAMergeEnds) {
  std::string folder = testing::TempDir() + "perdure_merger_XXXXXX";
  ASSERT_NE(mkdtemp(folder.data()), nullptr);
  const auto listener = std::make_shared<AtEndOfMerge>();
  rocksdb::Options options;
  options.create_if_missing = options.disable_auto_compactions = true;
  options.listeners = {listener};
  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, folder, &opened).ok());
  std::unique_ptr<rocksdb::DB> db(opened);
  const auto files_at_level_0 = [&] {
    rocksdb::ColumnFamilyMetaData metadata;
    db->GetColumnFamilyMetaData(&metadata);
    return metadata.levels.front().files.size();
  };
  for (std::uint64_t i = 0; i < 10'000; ++i)
    ASSERT_TRUE(db->Put({}, "row" + std::to_string(i), std::to_string(hash64("value", i))).ok());
  ASSERT_TRUE(db->CompactRange({}, nullptr, nullptr).ok());
  {
    Level0Merger merger(*db);
    const auto fill_level_0 = [&] {
      while (files_at_level_0() < level_0_files_max - 2)
        ASSERT_TRUE(db->Put({}, "row0", "newer").ok() && db->Flush({}).ok());
      merger.consider({db->DefaultColumnFamily(), [](rocksdb::ColumnFamilyHandle*) {}}, "");
    };
    std::promise<void> refilled;
    listener->action = [&] {
      fill_level_0();
      refilled.set_value();
    };
    fill_level_0();
    refilled.get_future().wait();
  }  // This waits for the job.
  EXPECT_LT(files_at_level_0(), level_0_files_max - 2);
  db.reset();
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace perdure::rocks::level_0_merger_test
