// Checks that filters and indexes stay within the block cache, in both layouts of a file.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "engine/rocks/database.h"
#include "tests/engine/rocks/rocks_host.h"

namespace perdure::rocks::table_format_test {
namespace {

constexpr std::size_t cache_bytes = 64 << 10;

std::string key_of(std::size_t number) { return "row" + std::to_string(1'000'000 + number); }

// The parameter says whether indexes may be partitioned.
class TableFormat : public testing::TestWithParam<bool> {
 protected:
  void ingest(std::size_t rows) {
    std::vector<std::string> keys;
    keys.reserve(rows);
    for (std::size_t number = 0; number < rows; ++number) keys.push_back(key_of(number));
    io::Run run;
    for (const std::string& key : keys) run.changes.push_back({.key = key, .value = key});
    ASSERT_TRUE(family->ingest(std::move(run)));
  }

  tests::RocksHost host;  // only for its folder
  tests::AtOnce offload;
  const std::unique_ptr<Database> database =
      Database::open({.data_folder = host.folder(),
                      .folder = "small",
                      .block_cache_bytes = cache_bytes,
                      .may_partition_indexes = [may = GetParam()] { return may; }})
          .value();
  const std::unique_ptr<io::Tables> front = database->front(offload);
  const std::unique_ptr<io::Family> family = front->open("p").value();
};

// The filter of these rows alone has 400 kB.
TEST_P(TableFormat, MemoryDoesNotGrowWithTheRows) {
  ingest(200'000);
  for (std::size_t number = 0; number < 200'000; number += 997) {
    ASSERT_EQ(family->get(key_of(number)).value(), key_of(number));
  }
  EXPECT_LT(database->usage().memory_bytes, 2 * cache_bytes);
}

TEST_P(TableFormat, APeekWithoutTheIndexInventsNoRow) {
  ingest(200'000);
  std::size_t unknown = 0;
  for (std::size_t number = 0; number < 200'000; number += 997) {
    std::string value;
    const io::Peek present = family->peek(key_of(number), value);
    ASSERT_NE(present, io::Peek::absent);
    ASSERT_TRUE(present != io::Peek::value || value == key_of(number));
    if (present == io::Peek::unknown) ++unknown;
    ASSERT_NE(family->peek(key_of(number) + "x", value), io::Peek::value);
  }
  EXPECT_GT(unknown, 0U);
}

TEST_P(TableFormat, AFileIsPartitionedOnlyIfThatIsAllowed) {
  ingest(50'000);  // A small run is never partitioned.
  std::ifstream file(host.folder() + "/small/db/" + family->files().value().at(0));
  const std::string bytes(std::istreambuf_iterator<char>(file), {});
  EXPECT_EQ(bytes.contains("partitionedfilter."), GetParam());
  EXPECT_EQ(bytes.contains("fullfilter."), !GetParam());
}

INSTANTIATE_TEST_SUITE_P(Layouts, TableFormat, testing::Bool());

}  // namespace
}  // namespace perdure::rocks::table_format_test
