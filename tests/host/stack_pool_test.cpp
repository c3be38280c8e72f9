#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <vector>

#include "host/fiber.h"

namespace perdure::host {
namespace {

bool has_top_page(const StackMemory& stack) {
  unsigned char state = 0;
  EXPECT_EQ(::mincore(stack.top() - ::getpagesize(), 1, &state), 0);
  return (state & 1) != 0;
}

// Uses `count` stacks at once, and puts them back.
std::vector<StackMemory> use_stacks(StackPool& pool, std::size_t count) {
  std::vector<StackMemory> stacks(count);
  for (StackMemory& stack : stacks) {
    stack = pool.take(io::Stack::normal);
    stack.top()[-1] = std::byte{1};
  }
  for (const StackMemory& stack : stacks) pool.put(stack);
  return stacks;
}

TEST(StackPool, ReusesResidentStacksAfterABurst) {
  StackPool pool;
  EXPECT_EQ(std::ranges::count_if(use_stacks(pool, 1100), has_top_page), 1024);
  EXPECT_TRUE(std::ranges::all_of(use_stacks(pool, 10), has_top_page));
}

TEST(StackPool, ReturnsThePagesOfUnusedStacksOnly) {
  StackPool pool;
  const StackMemory in_use = pool.take(io::Stack::normal);
  in_use.top()[-1] = std::byte{7};
  const std::vector<StackMemory> unused = use_stacks(pool, 10);
  pool.return_unused_pages();
  EXPECT_TRUE(std::ranges::none_of(unused, has_top_page));
  EXPECT_EQ(in_use.top()[-1], std::byte{7});
  use_stacks(pool, 10);
  EXPECT_EQ(pool.mapped(), 11U);
  pool.put(in_use);
}

}  // namespace
}  // namespace perdure::host
