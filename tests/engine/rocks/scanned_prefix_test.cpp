// Scans within a ScannedPrefix skip files by their filters, and still find every row.
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "engine/rocks/database.h"
#include "tests/engine/rocks/rocks_host.h"

namespace perdure::rocks::scanned_prefix_test {
namespace {

using Rows = std::vector<std::pair<std::string, std::string>>;
using Changes = std::map<std::string, std::optional<std::string>>;

constexpr ScannedPrefix object_prefix{.first_byte = 's', .bytes = 7};

std::string object(std::size_t number) { return "s" + std::to_string(100'000 + number); }

class CountingOffload : public Offload {
 public:
  void run(std::move_only_function<void()> job) override {
    ++jobs;
    job();
  }
  std::size_t jobs = 0;
};

// The parameter says whether filters are partitioned.
class PrefixScans : public testing::TestWithParam<bool> {
 protected:
  void open(ScannedPrefix prefix) {
    family.reset();
    front.reset();
    database.reset();
    database = Database::open({.data_folder = host.folder(),
                               .folder = "prefixed",
                               .file_bytes = 64 << 10,
                               .may_partition_indexes = [may = GetParam()] { return may; },
                               .scanned_prefix = prefix})
                   .value();
    front = database->front(offload);
    family = front->open("p").value();
  }

  void ingest(const Changes& changes, const std::vector<io::EraseRange>& erased = {}) {
    io::Run run{.erase_ranges = erased};
    for (const auto& [from, to] : erased)
      model.erase(model.lower_bound(std::string(from)), model.lower_bound(std::string(to)));
    for (const auto& [key, value] : changes) {
      run.changes.push_back({.key = key, .value = value});
      model.erase(key);
      if (value) model.emplace(key, *value);
    }
    ASSERT_TRUE(family->ingest(std::move(run)));
  }

  Rows scan(const std::string& from, const std::string& to) {
    const std::unique_ptr<io::Cursor> cursor = family->scan(from, to).value();
    Rows all;
    for (Rows rows; !(rows = cursor->next(100).value()).empty();)
      all.insert(all.end(), rows.begin(), rows.end());
    return all;
  }

  void expect_rows_of_model(const std::string& from, const std::string& to) {
    EXPECT_EQ(scan(from, to), Rows(model.lower_bound(from), model.lower_bound(to))) << from;
  }

  tests::RocksHost host;  // only for its folder
  CountingOffload offload;
  std::unique_ptr<Database> database;
  std::unique_ptr<io::Tables> front;
  std::unique_ptr<io::Family> family;
  std::map<std::string, std::string> model;
};

TEST_P(PrefixScans, AnAbsentObjectNeedsOnlyTheFilters) {
  constexpr std::size_t objects = 20'000, probes = 100;
  open(object_prefix);
  Changes changes;
  for (std::size_t i = 0; i < objects; i += 2) changes[object(i) + "/a"] = std::string(200, 'v');
  ingest(changes);
  const std::size_t jobs = offload.jobs;
  for (std::size_t i = 1; i < objects; i += objects / probes)
    EXPECT_EQ(scan(object(i) + "/", object(i) + "0"), Rows());
  EXPECT_LT(offload.jobs - jobs, probes / 4);  // Each lies in another data block.
}

TEST_P(PrefixScans, ASmallObjectTakesOneJobAndThenNone) {
  open(object_prefix);
  ingest({{object(1) + "/a", "1"}, {object(1) + "/b", "2"}, {object(2) + "/a", "3"}});
  const std::size_t jobs = offload.jobs;
  for (int again = 0; again < 3; ++again) expect_rows_of_model(object(1) + "/", object(1) + "0");
  EXPECT_EQ(offload.jobs - jobs, 1U);
}

// Some files are written without the prefix, as by an earlier release, which also reads the others.
TEST_P(PrefixScans, FindWhatAMapFinds) {
  constexpr std::size_t objects = 6'000;
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed): it must repeat
  for (int round = 0; round < 30; ++round) {
    if (round % 5 == 0) open(round % 15 == 5 ? ScannedPrefix() : object_prefix);
    Changes changes = {{"s", "short"}, {"t", "other"}};
    for (int i = 0; i < 2'000; ++i) {
      const bool is_crowded = i % 4 == 0;
      const std::size_t number = random() % (is_crowded ? 3 : objects);
      auto& value =
          changes[object(number) + "/" + std::to_string(random() % (is_crowded ? 900 : 3))];
      if (random() % 3 != 0)
        value = std::string(random() % 60, static_cast<char>('a' + round % 26));
    }
    const std::string from = object(random() % objects), to = from + "0";
    ingest(changes, round % 4 == 3 ? std::vector<io::EraseRange>{{from, to}}
                                   : std::vector<io::EraseRange>());
    expect_rows_of_model(from + "/", to);
    for (std::size_t i = 0; i < objects; i += 1 + random() % (i < 3 ? 1 : 30))
      expect_rows_of_model(object(i) + "/", object(i) + "0");
    expect_rows_of_model(object(objects / 2), object(objects / 2 + 50));
    // An export compacts the range tombstones away.
    ASSERT_TRUE(round % 4 != 0 || family->export_to("export" + std::to_string(round)));
    if (HasFailure()) return;
  }
  for (std::size_t i = 0; i < objects; ++i) expect_rows_of_model(object(i) + "/", object(i) + "0");
  expect_rows_of_model("", "z");
}

INSTANTIATE_TEST_SUITE_P(Layouts, PrefixScans, testing::Bool());

}  // namespace
}  // namespace perdure::rocks::scanned_prefix_test
