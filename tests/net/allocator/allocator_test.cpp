// This program is linked with the server's operator new.
#include <gtest/gtest.h>
#include <mimalloc.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <new>
#include <random>
#include <thread>
#include <vector>

#include "net/memory/allocator_hook.h"
#include "net/memory/guard.h"

namespace {

struct Block {
  unsigned char* memory;
  std::size_t size;
  unsigned char filling;

  Block(std::size_t bytes, unsigned char with)
      : memory(static_cast<unsigned char*>(::operator new(bytes))), size(bytes), filling(with) {
    std::memset(memory, filling, size);
  }
  bool is_intact() const {
    return std::all_of(memory, memory + size,
                       [this](unsigned char byte) { return byte == filling; });
  }
  void free() const { ::operator delete(memory, size); }
};

// The blocks that mimalloc has handed to this thread, cached ones included.
std::size_t blocks_in_use() {
  std::size_t count = 0;
  const auto add = [](const mi_heap_t*, const mi_heap_area_t*, void* block, std::size_t,
                      void* sum) {
    if (block != nullptr) ++*static_cast<std::size_t*>(sum);
    return true;
  };
  mi_heap_visit_blocks(mi_heap_get_default(), true, add, &count);
  return count;
}

TEST(Allocator, TheBlockThatWasFreedLastIsReusedFirst) {
  const Block first(100, 1), second(100, 2);
  const auto address = reinterpret_cast<std::uintptr_t>(second.memory);
  first.free();
  second.free();
  const Block next(104, 3);  // of the same class
  EXPECT_EQ(reinterpret_cast<std::uintptr_t>(next.memory), address);
  next.free();
}

// A cached block may have been allocated for the smallest size of its class.
TEST(Allocator, EveryBlockIsLargeEnoughAndAligned) {
  for (std::size_t size = 0; size <= 1100; ++size) {
    const Block block(size, 1);
    EXPECT_GE(mi_usable_size(block.memory), size);
    const std::size_t alignment = size > 0 && size % 16 == 0 ? 16 : 8;
    EXPECT_EQ(reinterpret_cast<std::uintptr_t>(block.memory) % alignment, 0U) << size;
    block.free();
  }
}

TEST(Allocator, LiveBlocksNeverOverlap) {
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed): the test is repeatable
  std::vector<Block> live;
  for (int step = 0; step < 200'000; ++step) {
    const bool is_growing = step / 20'000 % 2 == 0;
    if (live.empty() || random() % 10 < (is_growing ? 8U : 2U)) {
      live.emplace_back(random() % 1100, static_cast<unsigned char>(step));
      continue;
    }
    std::swap(live[random() % live.size()], live.back());
    ASSERT_TRUE(live.back().is_intact());
    live.back().free();
    live.pop_back();
  }
  for (const Block& block : live) {
    ASSERT_TRUE(block.is_intact());
    block.free();
  }
}

TEST(Allocator, TheCacheOfAClassIsBounded) {
  std::vector<Block> blocks;
  blocks.reserve(100);  // mimalloc 3 no longer shows a thread its full pages, except for two.
  const std::size_t before = blocks_in_use();
  for (int i = 0; i < 100; ++i) blocks.emplace_back(1024, 1);
  ASSERT_GE(blocks_in_use(), before + 100 - 16);
  for (const Block& block : blocks) block.free();
  EXPECT_LE(blocks_in_use(), before + 16);  // 16 KiB
}

TEST(Allocator, AThreadReturnsItsCacheWhenItEnds) {
  std::vector<Block> blocks;
  blocks.reserve(100);
  for (int i = 0; i < 100; ++i) blocks.emplace_back(64, 1);
  const std::size_t before = blocks_in_use();
  std::thread([&blocks] {
    Block(64, 2).free();  // opens the cache
    for (const Block& block : blocks) block.free();
  }).join();
  mi_collect(true);
  EXPECT_LE(blocks_in_use(), before - 90);  // Starting a thread allocates a few blocks.
}

TEST(Allocator, AFlushFreesTheCachedBlocks) {
  std::vector<Block> blocks;
  blocks.reserve(100);
  for (int i = 0; i < 100; ++i) blocks.emplace_back(64, 1);
  for (const Block& block : blocks) block.free();
  const std::size_t before = blocks_in_use();
  perdure::net::flush_block_cache();
  EXPECT_LE(blocks_in_use(), before - 100);
}

TEST(Allocator, PagesThatWereFreedBeforeMemoryBecameShortAreReturned) {
  constexpr std::size_t mebibyte = std::size_t{1} << 20;
  const auto system = perdure::net::MemoryGuard::this_process();
  const std::uint64_t before = system.resident_bytes();
  std::vector<Block> blocks;
  blocks.reserve(128);
  for (int i = 0; i < 128; ++i) blocks.emplace_back(mebibyte, 1);
  ASSERT_GE(system.resident_bytes(), before + 64 * mebibyte);
  for (const Block& block : blocks) block.free();
  system.keep_freed_pages(false);
  system.return_freed_pages();
  EXPECT_LE(system.resident_bytes(), before + 48 * mebibyte);
  system.keep_freed_pages(true);
}

TEST(Allocator, ADestructorMayAllocateAfterTheThreadsCacheHasClosed) {
  struct Late {
    bool* is_intact;
    ~Late() {
      Block(64, 1).free();
      const Block block(64, 2);
      *is_intact = block.is_intact();
      block.free();
    }
  };
  bool is_intact = false;
  std::thread([&is_intact] {
    thread_local const Late late{&is_intact};  // before the cache, so it is destroyed after it
    Block(64, 3).free();
  }).join();
  EXPECT_TRUE(is_intact);
}

}  // namespace
