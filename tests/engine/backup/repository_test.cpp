// Lists a bucket whose pages are short.
#include "engine/backup/repository.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "host/manual_loop.h"

namespace perdure::backup::repository_test {
namespace {

class PagedKeys final : public io::Objects {
 public:
  static constexpr std::size_t page_keys = 10;

  Result<Page> list_page(std::string_view prefix, std::string_view after, std::string_view token,
                         Instant /*deadline*/) override {
    ++pages;
    if (refuses_after && !after.empty()) return fail(Code::invalid, "start-after is unknown");
    Page page;
    for (auto key = keys.upper_bound(std::max({prefix, after, token}));
         key != keys.end() && key->starts_with(prefix); ++key) {
      if (page.keys.size() == page_keys) {
        page.next = page.keys.back();
        break;
      }
      page.keys.push_back(*key);
    }
    return page;
  }

  std::set<std::string, std::less<>> keys;
  bool refuses_after = false;
  std::size_t pages = 0;

 private:
  static auto unused() { return fail(Code::invalid, "the test only lists pages"); }
  Result<std::string> put(std::string_view /*key*/, std::string_view /*bytes*/, io::PutIf /*when*/,
                          Instant /*deadline*/) override {
    return unused();
  }
  Result<io::Object> get(std::string_view /*key*/, Instant /*deadline*/) override {
    return unused();
  }
  Result<std::vector<std::string>> list(std::string_view /*prefix*/,
                                        Instant /*deadline*/) override {
    return unused();
  }
  Result<void> remove(std::string_view /*key*/, Instant /*deadline*/) override { return unused(); }
};

class RepositoryTest : public testing::Test {
 protected:
  static constexpr std::uint64_t segments = 500, records_each = 10'000;

  static Segment segment(std::uint64_t index) {
    return {.first = Lsn(index * records_each + 1), .last = Lsn((index + 1) * records_each)};
  }
  RepositoryTest() {
    for (std::uint64_t i = 0; i < segments; ++i)
      bucket_.keys.insert(keys_.segment(PartitionId(0), segment(i)));
  }
  template <class... Range>
  std::vector<Segment> listed(Range... range) {
    std::vector<Segment> found;
    loop_.run([&] { found = repository_.segments(keys_, PartitionId(0), range...).value(); });
    return found;
  }

  const Keys keys_{7};
  PagedKeys bucket_;
  host::ManualLoop loop_;
  Repository repository_{bucket_, loop_.fibers, std::chrono::seconds(1)};
};

TEST_F(RepositoryTest, ListsEveryPage) {
  const std::vector<Segment> found = listed();
  ASSERT_EQ(found.size(), segments);
  EXPECT_EQ(found.back(), segment(segments - 1));
}

TEST_F(RepositoryTest, ListsOnlyThePagesAroundARangeOfRecords) {
  const std::vector<Segment> found = listed(segment(400).last, segment(402).first);
  for (const std::uint64_t i : {400U, 401U, 402U})
    EXPECT_EQ(std::ranges::count(found, segment(i)), 1) << i;
  EXPECT_LT(bucket_.pages, segments / PagedKeys::page_keys / 4);
}

TEST_F(RepositoryTest, ListsEverythingIfTheStoreCannotStartAfterAKey) {
  bucket_.refuses_after = true;
  EXPECT_EQ(listed(segment(400).last, segment(402).first).size(), segments);
}

}  // namespace
}  // namespace perdure::backup::repository_test
