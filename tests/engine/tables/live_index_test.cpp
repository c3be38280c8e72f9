#include "engine/tables/live_index.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

#include "engine/base/bytes.h"

namespace perdure::tables {
namespace {

TEST(DormantSpans, CountEveryEntryAndShrinkWithThem) {
  std::string row;
  std::vector<std::pair<std::uint64_t, WallTime>> entries;
  std::uint64_t draws = 0;
  const auto below = [&draws](std::uint64_t bound) { return hash64("span", ++draws) % bound; };
  const auto count_of = [&entries](std::uint64_t series) {
    return std::ranges::count(entries, series, &std::pair<std::uint64_t, WallTime>::first);
  };
  const auto expect_exact = [&] {
    std::uint64_t all = 0;
    for (const DormantSpan& span : decode_spans(row)) {
      const auto is_inside = [&span](const auto& entry) {
        return entry.first == span.series && span.first <= entry.second &&
               entry.second <= span.last;
      };
      EXPECT_EQ(std::ranges::count_if(entries, is_inside), span.count);
      all += span.count;
    }
    EXPECT_EQ(all, entries.size());
  };
  for (std::uint64_t i = 0; i < 6000; ++i) {
    const std::uint64_t series = below(3);
    const WallTime time(std::chrono::milliseconds(10'000 + (below(10) == 0 ? below(i + 1) : i)));
    EXPECT_EQ(add_to_spans(row, series, time), count_of(series) == 0);
    entries.emplace_back(series, time);
  }
  expect_exact();
  EXPECT_GE(decode_spans(row).size(), 9);
  while (!entries.empty()) {
    std::swap(entries[below(entries.size())], entries.back());
    const auto [series, time] = entries.back();
    entries.pop_back();
    EXPECT_EQ(remove_from_spans(row, series, time), count_of(series) == 0);
    if (entries.size() % 500 == 0) expect_exact();
    if (entries.size() == 200) {
      EXPECT_EQ(decode_spans(row).size(), 3);
    }
  }
  EXPECT_EQ(row, "");
}

}  // namespace
}  // namespace perdure::tables
