// Appended rows (io::Run::appended_from) in a real database.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <optional>
#include <set>

#include "engine/base/bytes.h"
#include "tests/engine/rocks/rocks_host.h"

namespace perdure::rocks {
namespace {

std::string appended_key(std::uint64_t number) {
  std::string key = "z";
  put_be(key, number);
  return key;
}

std::string random_value(std::uint64_t seed, std::size_t bytes) {
  std::string value;
  while (value.size() < bytes) put_be(value, seed = hash64("value", seed));
  return value;
}

// RocksHost has files of 64 KiB: a file of appended rows ends at 256 KiB, and is small below 8 KiB.
class AppendedRows : public testing::Test {
 protected:
  using Rows = std::map<std::string, std::string>;

  void append(std::size_t count, std::size_t bytes) {
    for (; count > 0; --count, ++next_) changes_[appended_key(next_)] = random_value(next_, bytes);
  }
  void ingest() {
    changes_["applied"] = std::to_string(++runs_);
    changes_["row" + std::to_string(runs_)] = "ordinary";
    io::Run run{.erase_ranges = {}, .changes = {}, .appended_from = "z"};
    for (const auto& [from, to] : ranges_) {
      run.erase_ranges.push_back({.from = from, .to = to});
      model_.erase(model_.lower_bound(from), model_.lower_bound(to));
    }
    for (const auto& [key, value] : changes_) {
      run.changes.push_back({.key = key, .value = value});
      if (value) model_[key] = *value;
      if (!value) model_.erase(key);
    }
    const Result<void> done = family_->ingest(std::move(run));
    ASSERT_TRUE(done) << done.error().detail;
    changes_.clear();
    ranges_.clear();
  }
  static Rows rows_in(io::Family& family) {
    Rows rows;
    const auto cursor = family.scan("", "\xff").value();
    for (auto piece = cursor->next(1 << 20).value(); !piece.empty();
         piece = cursor->next(1 << 20).value()) {
      rows.insert(piece.begin(), piece.end());
    }
    return rows;
  }
  std::string export_now() {
    const std::string folder = "export" + std::to_string(runs_);
    EXPECT_TRUE(family_->export_to(folder));
    return folder;
  }
  // The files that the last run appended.
  std::set<std::string> new_files() {
    std::set<std::string> names;
    const std::vector<std::string> all = family_->files().value();
    for (const std::string& name : all) {
      if (family_->digest_of(name)) names.insert(name);
    }
    return names;
  }
  bool has_files(const std::set<std::string>& names) {
    std::vector<std::string> all = family_->files().value();
    std::ranges::sort(all);
    return std::ranges::includes(all, names);
  }
  std::uint64_t stored_bytes() { return host_.database().usage().file_bytes; }

  tests::RocksHost host_;
  std::unique_ptr<io::Family> family_ = host_.tables().open("p").value();
  std::map<std::string, std::optional<std::string>> changes_;
  Rows ranges_, model_;
  std::uint64_t next_ = 0, runs_ = 0;
};

TEST_F(AppendedRows, NoCompactionOfOtherRowsRewritesThem) {
  std::set<std::string> appended;
  for (int run = 0; run < 30; ++run) {
    append(4, 4096);
    if (run % 3 == 0) ranges_["b"] = "row1";  // it overlaps the run's other rows
    ingest();
    ASSERT_EQ(new_files().size(), 1U);
    appended.merge(new_files());
    if (run % 6 == 0) export_now();
  }
  EXPECT_TRUE(has_files(appended));
  EXPECT_EQ(rows_in(*family_), model_);
}

// Such a tombstone would get sequence number 0, and could abort a later compaction.
TEST_F(AppendedRows, ARangeThatCoversNoRowIsNotStored) {
  ingest();
  const std::vector<std::string> before = family_->files().value();
  ASSERT_TRUE(family_->ingest({.erase_ranges = {{.from = "b", .to = "c"}}, .changes = {}}));
  EXPECT_EQ(family_->files().value(), before);
  EXPECT_EQ(rows_in(*family_), model_);
}

TEST_F(AppendedRows, TheDigestIsThatOfTheFile) {
  append(1, 5 * io::FileDigest::piece_bytes / 2);
  append(1, 5000);
  ingest();
  const std::string folder = host_.folder() + "/" + export_now() + "/";
  ASSERT_EQ(new_files().size(), 2U);
  for (const std::string& name : new_files()) {
    std::ifstream file(folder + name, std::ios::binary);
    const std::string bytes(std::istreambuf_iterator<char>(file), {});
    std::uint64_t checksum = 0;
    for (std::size_t at = 0; at < bytes.size(); at += io::FileDigest::piece_bytes) {
      checksum = hash64(std::string_view(bytes).substr(at, io::FileDigest::piece_bytes), checksum);
    }
    EXPECT_EQ(family_->digest_of(name)->size, bytes.size());
    EXPECT_EQ(family_->digest_of(name)->checksum, checksum);
    EXPECT_EQ(family_->verify_file(name).value(), bytes.size());
  }
}

TEST_F(AppendedRows, ErasedRangesFreeTheirFilesAndSpareThoseBetween) {
  std::vector<std::set<std::string>> files;
  for (int run = 0; run < 5; ++run) {
    append(32, 4096);
    ingest();
    files.push_back(new_files());
  }
  ranges_[appended_key(0)] = appended_key(48);
  ranges_[appended_key(140)] = appended_key(1000);
  ingest();
  export_now();
  EXPECT_TRUE(has_files(files[2]));
  EXPECT_TRUE(has_files(files[3]));
  EXPECT_LT(stored_bytes(), (92 + 8) * 4096U);
  EXPECT_EQ(rows_in(*family_), model_);
}

TEST_F(AppendedRows, AFileIsRewrittenWhenAQuarterOfItIsErased) {
  append(40, 4096);
  ingest();
  const std::set<std::string> file = new_files();
  for (std::uint64_t n = 0; n < 40; n += 8) changes_[appended_key(n)] = std::nullopt;
  ingest();
  export_now();
  EXPECT_TRUE(has_files(file));
  for (std::uint64_t n = 1; n < 40; n += 8) changes_[appended_key(n)] = std::nullopt;
  ingest();
  EXPECT_FALSE(has_files(file));
  EXPECT_LT(stored_bytes(), (30 + 4) * 4096U);
  EXPECT_EQ(rows_in(*family_), model_);
}

TEST_F(AppendedRows, SmallFilesAreMerged) {
  std::set<std::string> appended;
  for (int run = 0; run < 16; ++run) {
    append(1, 2048);
    ingest();
    appended.merge(new_files());
  }
  for (const std::string& name : appended) EXPECT_FALSE(has_files({name}));
  EXPECT_EQ(rows_in(*family_), model_);
}

TEST_F(AppendedRows, OnlyVeryCompressibleRowsAreCompressed) {
  for (; next_ < 10; ++next_) changes_[appended_key(next_)] = std::string(20'000, 'x');
  ingest();
  const std::uint64_t compressed = stored_bytes();
  EXPECT_LT(compressed, 20'000U);
  for (; next_ < 20; ++next_) {
    const std::string half = random_value(next_, 10'000);
    changes_[appended_key(next_)] = half + half;
  }
  ingest();
  EXPECT_GT(stored_bytes() - compressed, 200'000U);
}

// The hint may be wrong, so these runs also overwrite appended rows and erase across the border.
TEST_F(AppendedRows, AnyRunHasTheEffectThatItHasWithoutTheHint) {
  std::uint64_t state = 0;
  const auto below = [&](std::uint64_t end) { return (state = hash64("dice", state)) % end; };
  for (int run = 0; run < 40; ++run) {
    append(below(12), 1 + below(12'000));
    for (std::uint64_t i = below(6); i > 0; --i) {
      changes_[appended_key(below(next_ + 3))] =
          below(4) == 0 ? std::optional("again") : std::nullopt;
    }
    for (std::uint64_t at = below(2 * next_ + 1); at < next_ + 2; at += 1 + below(next_ + 1)) {
      const std::string from = appended_key(at);
      ranges_[from] = appended_key(at += 1 + below(30));
    }
    if (below(3) == 0)
      ranges_["row" + std::to_string(below(5))] = "row" + std::to_string(5 + below(5));
    if (run == 20) ranges_ = {{"row3", appended_key(next_ / 2)}};
    ingest();
    ASSERT_EQ(rows_in(*family_), model_) << "after run " << run;
    if (run % 8 != 7) continue;
    const std::string folder = export_now();
    ASSERT_TRUE(host_.tables().import_family(folder, folder));
    ASSERT_EQ(rows_in(*host_.tables().open(folder).value()), model_) << "imported at run " << run;
  }
}

}  // namespace
}  // namespace perdure::rocks
