#include <gtest/gtest.h>

#include <algorithm>

#include "tests/engine/wal/wal_node.h"

namespace perdure::wal::erasure_test {
namespace {

std::string record_at(std::uint64_t offset) {
  return "<" + std::to_string(offset) + ">" + std::string(900, 'x');
}

// With more records, the trimmed ones are also in spare files and in the unused part of recycled
// ones.
TEST(Erasure, NoFileKeepsATrimmedRecord) {
  for (std::uint64_t count = 3; count < 150; count += 7) {
    WalNode node;
    node.start();
    ASSERT_TRUE(node.run([&] {
      for (std::uint64_t offset = 1; offset <= count; ++offset) {
        ASSERT_TRUE(node.loop->fibers.sleep_until(node.loop->in(std::chrono::milliseconds(50))));
        ASSERT_TRUE(node.write(7, offset, record_at(offset)));
        if (offset > 2) {
          ASSERT_TRUE(node.wal->trim(LogletId(7), Offset(offset - 2)));
        }
      }
      const auto moved = [](std::uint64_t /*bytes*/) { return Result<void>(); };
      ASSERT_TRUE(node.wal->erase_trimmed({.fetch_copy = nullptr, .moved = moved}));
    }));
    for (std::uint64_t offset = 1; offset <= count; ++offset) {
      const bool is_in_a_file = std::ranges::any_of(node.disk.paths(), [&](const auto& path) {
        return node.disk.bytes(path).contains(record_at(offset));
      });
      EXPECT_EQ(is_in_a_file, offset + 2 > count) << offset << " of " << count;
    }
    node.lose_power();
    node.start();
    EXPECT_TRUE(node.run([&] { EXPECT_EQ(node.read(7, count), record_at(count)); }));
  }
}

}  // namespace
}  // namespace perdure::wal::erasure_test
