#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "engine/base/bytes.h"
#include "tests/engine/rocks/rocks_host.h"

namespace perdure::rocks {
namespace {

constexpr int stored_rows = 6000;

// Several megabytes in files of 64 KiB that do not overlap, under the keys "row0000" and following.
class ErasedRanges : public testing::Test {
 protected:
  static std::string key(int number) { return "row" + std::to_string(10000 + number).substr(1); }

  void fill() {
    family = *host.tables().open("p");
    for (int parity = 0; parity < 2; ++parity) {
      std::map<std::string, std::string> rows;
      for (int number = parity; number < stored_rows; number += 2) {
        std::string& value = rows[key(number)];
        while (value.size() < 1000) put_be(value, hash64(value, static_cast<unsigned>(number)));
      }
      io::Run run;
      for (const auto& [name, value] : rows) run.changes.push_back({.key = name, .value = value});
      ASSERT_TRUE(family->ingest(std::move(run)));
    }
    ASSERT_EQ(family->reclaim(), true);
    before = *family->files();
    ASSERT_GT(before.size(), 60U);
  }

  std::size_t rewritten_files() const {
    const std::vector<std::string> now = *family->files();
    return static_cast<std::size_t>(std::ranges::count_if(
        before, [&now](const std::string& name) { return std::ranges::count(now, name) == 0; }));
  }

  int rows_of_export() {
    EXPECT_TRUE(host.tables().import_family("q", "export"));
    const auto copy = *host.tables().open("q");
    const auto cursor = *copy->scan("", "z");
    return static_cast<int>(cursor->next(std::size_t{1} << 30)->size());
  }

  tests::RocksHost host;
  std::unique_ptr<io::Family> family;
  std::vector<std::string> before;
};

TEST_F(ErasedRanges, AnExportRewritesNothingAfterSmallRanges) {
  host.run([this] {
    fill();
    std::vector<std::string> bounds;
    for (int number = 0; number < stored_rows; number += 100) {
      bounds.push_back(key(number));
      bounds.push_back(key(number + 2));
    }
    io::Run run{.erase_ranges = {}, .changes = {{.key = bounds[2], .value = "again"}}};
    for (std::size_t at = 0; at < bounds.size(); at += 2)
      run.erase_ranges.push_back({.from = bounds[at], .to = bounds[at + 1]});
    ASSERT_TRUE(family->ingest(std::move(run)));
    EXPECT_FALSE(family->is_export_slow());
    ASSERT_TRUE(family->export_to("export"));
    EXPECT_EQ(rewritten_files(), 0U);
    EXPECT_EQ(family->get(key(100)).value(), "again");
    EXPECT_EQ(rows_of_export(), stored_rows - 120 + 1);
  });
}

TEST_F(ErasedRanges, AnExportSparesTheLastLevelBetweenTwoRanges) {
  host.run([this] {
    fill();
    const std::string value(1000, 'v');
    for (int number = 0; number < stored_rows; number += stored_rows / 4) {
      const std::string first = key(number), last = key(number + (stored_rows / 4) - 1);
      ASSERT_TRUE(family->ingest(
          {.erase_ranges = {},
           .changes = {{.key = first, .value = value}, {.key = last, .value = value}}}));
    }
    ASSERT_TRUE(family->ingest({.erase_ranges = {{.from = "row0010", .to = "row0030"},
                                                 {.from = "row5900", .to = "row5920"}},
                                .changes = {}}));
    ASSERT_TRUE(family->export_to("export"));
    EXPECT_LT(rewritten_files(), before.size() * 2 / 3);
    EXPECT_EQ(rows_of_export(), stored_rows - 40);
  });
}

TEST_F(ErasedRanges, APreparedExportCompactsNothing) {
  host.run([this] {
    fill();
    ASSERT_TRUE(
        family->ingest({.erase_ranges = {{.from = "row1010", .to = "row3010"}}, .changes = {}}));
    EXPECT_GT(rewritten_files(), 20U);  // They were dropped whole.
    EXPECT_TRUE(family->is_export_slow());
    ASSERT_TRUE(family->prepare_export());
    EXPECT_FALSE(family->is_export_slow());
    before = *family->files();
    ASSERT_TRUE(family->export_to("export"));
    EXPECT_EQ(rewritten_files(), 0U);
    EXPECT_EQ(rows_of_export(), stored_rows - 2000);
  });
}

}  // namespace
}  // namespace perdure::rocks
