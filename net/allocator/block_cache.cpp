// The server's operator new: a last-in, first-out cache of small blocks per thread, over mimalloc.
//
// mimalloc reuses a freed block only after the other free blocks of its page. A request makes about
// a hundred short-lived allocations, which then cycle through more memory than the CPU's cache
// holds. Here they get the block that was freed last.
//
// Only the `perdure` program links this file, so other programs keep their own allocator.
#include <mimalloc.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <new>
#include <utility>

#include "net/memory/allocator_hook.h"

namespace {

// mimalloc rounds every size up to a word, so all blocks of a class are interchangeable.
constexpr std::size_t word_bytes = sizeof(void*);
constexpr std::size_t block_bytes_max = 1024;
constexpr std::size_t class_count = block_bytes_max / word_bytes;
constexpr std::size_t class_bytes_max = std::size_t{16} << 10;  // So a thread keeps at most 2 MiB.
constexpr std::size_t class_blocks_max = 256;

// The blocks are listed apart from their memory, which may have left the CPU's cache.
struct SizeClass {
  void** blocks = nullptr;
  std::uint32_t count = 0;
  std::uint32_t capacity = 0;  // 0 before the thread's first allocation, and after its end
};

constinit thread_local std::array<SizeClass, class_count> classes;
constinit thread_local bool was_opened = false;

class OpenUntilThreadExit {
 public:
  OpenUntilThreadExit() : lists_(mi_new_n(class_count * class_blocks_max, sizeof(void*))) {
    auto* list = static_cast<void**>(lists_);
    for (std::size_t index = 0; index < class_count; ++index) {
      const std::size_t capacity =
          std::min(class_blocks_max, class_bytes_max / ((index + 1) * word_bytes));
      classes[index] = {.blocks = list, .capacity = static_cast<std::uint32_t>(capacity)};
      list += capacity;
    }
  }
  ~OpenUntilThreadExit() {
    perdure::net::flush_block_cache();
    classes = {};
    mi_free(lists_);
  }
  OpenUntilThreadExit(const OpenUntilThreadExit&) = delete;
  OpenUntilThreadExit& operator=(const OpenUntilThreadExit&) = delete;

 private:
  void* const lists_;
};

[[gnu::noinline]] void* allocate_uncached(std::size_t bytes) {
  if (!std::exchange(was_opened, true)) {
    thread_local const OpenUntilThreadExit open;
  }
  return mi_new(bytes);
}

// Zero bytes give an index out of range.
std::size_t class_of(std::size_t bytes) { return (bytes - 1) / word_bytes; }

}  // namespace

void perdure::net::flush_block_cache() {
  for (SizeClass& cached : classes) {
    while (cached.count > 0) mi_free(cached.blocks[--cached.count]);
  }
}

void* operator new(std::size_t bytes) {
  const std::size_t index = class_of(bytes);
  if (index >= class_count || classes[index].count == 0) return allocate_uncached(bytes);
  SizeClass& cached = classes[index];
  return cached.blocks[--cached.count];
}

void operator delete(void* memory) noexcept { mi_free(memory); }

void operator delete(void* memory, std::size_t bytes) noexcept {
  const std::size_t index = class_of(bytes);
  if (memory == nullptr || index >= class_count ||
      classes[index].count == classes[index].capacity) {
    mi_free(memory);
    return;
  }
  SizeClass& cached = classes[index];
  cached.blocks[cached.count++] = memory;
}
