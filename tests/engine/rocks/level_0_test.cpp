// Checks the merges within level 0: which files they take, what they save, and that no row changes.
#include "engine/rocks/level_0.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <numeric>
#include <thread>
#include <vector>

#include "engine/base/bytes.h"
#include "tests/engine/rocks/rocks_host.h"

namespace perdure::rocks::level_0_test {
namespace {

using Sizes = std::vector<std::uint64_t>;

TEST(Level0, MergesTheNewestFilesOfSimilarSize) {
  EXPECT_EQ(newest_files_to_merge(Sizes(9, 10), 1000), 0U);
  EXPECT_EQ(newest_files_to_merge(Sizes(10, 10), 1000), 10U);
  EXPECT_EQ(newest_files_to_merge(Sizes{10, 10, 10, 10, 10, 10, 10, 80, 90, 100}, 1000), 7U);
}

TEST(Level0, DelaysARunByItsSizeAndByTheFilesInExcess) {
  using std::chrono::milliseconds;
  EXPECT_EQ(ingest_delay(24, 4'000'000), milliseconds(0));
  EXPECT_EQ(ingest_delay(25, 4'000'000), milliseconds(40));
  EXPECT_EQ(ingest_delay(34, 4'000'000), milliseconds(400));
  EXPECT_EQ(ingest_delay(34, 10'000), milliseconds(1));
  EXPECT_EQ(ingest_delay(90, 64'000'000), milliseconds(2000));
}

TEST(Level0, LeavesALargeOrFullLevelToRocksDB) {
  EXPECT_EQ(newest_files_to_merge(Sizes(10, 10), 100), 0U);
  EXPECT_EQ(newest_files_to_merge(Sizes(level_0_files_max, 10), 1000), 0U);
}

// Without the merges, each byte of 300 checkpoints would be rewritten 13 times.
TEST(Level0, RewritesEachByteAFewTimes) {
  constexpr std::uint64_t checkpoints = 300, checkpoint_bytes = 1000;
  Sizes level_0;
  std::uint64_t below = 0, written = 0;
  for (std::uint64_t i = 0; i < checkpoints; ++i) {
    level_0.insert(level_0.begin(), checkpoint_bytes);
    if (level_0.size() == level_0_files_max) {
      below = std::reduce(level_0.begin(), level_0.end(), below);
      written += below;
      level_0.clear();
    }
    const auto count = static_cast<std::ptrdiff_t>(newest_files_to_merge(level_0, below));
    if (count == 0) continue;
    const std::uint64_t merged = std::reduce(level_0.begin(), level_0.begin() + count);
    level_0.erase(level_0.begin() + 1, level_0.begin() + count);
    level_0.front() = merged;
    written += merged;
  }
  EXPECT_LT(written, 4 * checkpoints * checkpoint_bytes);
}

TEST(Level0, AMergeKeepsOverwritesErasuresAndTheFileBelow) {
  tests::RocksHost host;
  auto family = host.tables().open("p").value();
  std::map<std::string, std::optional<std::string>> expected;
  const auto ingest = [&](const std::map<std::string, std::optional<std::string>>& rows) {
    io::Run run;
    for (const auto& [key, value] : rows) {
      run.changes.push_back({.key = key, .value = value});
      expected[key] = value;
    }
    ASSERT_TRUE(family->ingest(std::move(run)));
  };
  std::map<std::string, std::optional<std::string>> many;
  for (std::uint64_t i = 0; i < 10'000; ++i) {
    many["row" + std::to_string(i)] = std::to_string(hash64("value", i));
  }
  ingest(many);
  const std::string below = family->files().value().at(0);

  for (int round = 0; round < 30; ++round) {
    ingest({{"row0", std::to_string(round)},
            {"row1" + std::to_string(round), std::nullopt},
            {"row9999", "x"}});
    while (host.database().usage().files_at_level_0 >= 10) std::this_thread::yield();
  }
  EXPECT_EQ(std::ranges::count(family->files().value(), below), 1);

  ASSERT_TRUE(family->export_to("export"));
  ASSERT_TRUE(host.tables().import_family("copy", "export"));
  family.reset();
  host.restart();
  for (const char* name : {"p", "copy"}) {
    family = host.tables().open(name).value();
    for (const auto& [key, value] : expected) ASSERT_EQ(family->get(key).value(), value) << key;
  }
}

TEST(Level0, ImportedFilesThatShareOneKeyStayInOrder) {
  tests::RocksHost host;
  auto family = host.tables().open("p").value();
  ASSERT_TRUE(family->ingest({.changes = {{"a", "1"}, {"y", "1"}}}));
  ASSERT_TRUE(family->ingest({.changes = {{"b", "2"}, {"k", "2"}}}));
  ASSERT_TRUE(family->ingest({.changes = {{"k", std::nullopt}, {"m", "3"}}}));
  std::string large;  // This adds a level between them and the first file.
  for (std::uint64_t i = 0; i < 100'000; ++i) large += std::to_string(hash64("value", i));
  ASSERT_TRUE(family->ingest({.changes = {{"z", large}}}));
  ASSERT_TRUE(family->export_to("export"));
  ASSERT_TRUE(host.tables().import_family("copy", "export"));

  family = host.tables().open("copy").value();
  while (family->reclaim().value()) ASSERT_EQ(family->get("k").value(), std::nullopt);
  EXPECT_EQ(family->get("m").value(), "3");
}

// Keeps RocksDB's threads for compactions busy, so that a merge stays in their queue.
class BusyThreads {
 public:
  BusyThreads() {
    rocksdb::Env& env = *rocksdb::Env::Default();
    for (int i = env.GetBackgroundThreads(rocksdb::Env::LOW); i > 0; --i) {
      ++busy_;
      env.Schedule(&BusyThreads::wait, this);
    }
    while (env.GetThreadPoolQueueLen() > 0) std::this_thread::yield();
  }
  ~BusyThreads() {
    is_released_ = true;
    while (busy_ > 0) std::this_thread::yield();
  }

 private:
  static void wait(void* argument) {
    BusyThreads& threads = *static_cast<BusyThreads*>(argument);
    while (!threads.is_released_) std::this_thread::yield();
    --threads.busy_;
  }

  std::atomic<int> busy_ = 0;
  std::atomic<bool> is_released_ = false;
};

TEST(Level0, TheDatabaseClosesWhileAMergeIsQueued) {
  tests::RocksHost host;
  auto family = host.tables().open("p").value();
  std::map<std::string, std::string> many;
  for (std::uint64_t i = 0; i < 10'000; ++i)
    many["row" + std::to_string(i)] = std::to_string(hash64("value", i));
  io::Run run;
  for (const auto& [key, value] : many) run.changes.push_back({.key = key, .value = value});
  ASSERT_TRUE(family->ingest(std::move(run)));
  {
    const BusyThreads busy;
    while (host.database().usage().files_at_level_0 < level_0_files_max - 2)
      ASSERT_TRUE(family->ingest({.changes = {{.key = "row0", .value = "newer"}}}));
    ASSERT_GT(rocksdb::Env::Default()->GetThreadPoolQueueLen(), 0U);
    family.reset();
    host.restart();
  }
  EXPECT_EQ(host.tables().open("p").value()->get("row0").value(), "newer");
}

TEST(Reclaim, CompactsTwoFilesThatShareOnlyOneRow) {
  tests::RocksHost host;
  const auto family = host.tables().open("p").value();
  ASSERT_TRUE(
      family->ingest({.changes = {{.key = "a", .value = "1"}, {.key = "b", .value = "1"}}}));
  ASSERT_TRUE(
      family->ingest({.changes = {{.key = "b", .value = "2"}, {.key = "c", .value = "2"}}}));
  EXPECT_EQ(family->reclaim(), true);
  EXPECT_EQ(family->reclaim(), false);
  EXPECT_EQ(family->get("b").value(), "2");
}

}  // namespace
}  // namespace perdure::rocks::level_0_test
