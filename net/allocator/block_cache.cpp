// The server's operator new: a last-in, first-out cache of small blocks per thread, over mimalloc.
//
// mimalloc reuses a freed block only after the other free blocks of its page. A request makes about
// a hundred short-lived allocations, which then cycle through more memory than the CPU's cache
// holds. Here they get the block that was freed last.
//
// Only the `perdure` program links this file, so other programs keep their own allocator.
#include <mimalloc.h>

#include <array>
#include <cstddef>
#include <new>

namespace {

// mimalloc rounds every size up to a word, so all blocks of a class are interchangeable.
constexpr std::size_t word_bytes = sizeof(void*);
constexpr std::size_t block_bytes_max = 1024;
constexpr std::size_t class_bytes_max = std::size_t{16} << 10;  // So a thread keeps at most 2 MiB.

struct FreeBlock {
  FreeBlock* next;
};

struct SizeClass {
  FreeBlock* first = nullptr;
  std::size_t bytes = 0;
};

enum class CacheState { unused, open, closed };

struct Cache {
  std::array<SizeClass, block_bytes_max / word_bytes> classes;
  CacheState state = CacheState::unused;
};

constinit thread_local Cache cache;

struct CloseAtThreadExit {
  ~CloseAtThreadExit() {
    cache.state = CacheState::closed;
    for (SizeClass& blocks : cache.classes) {
      while (FreeBlock* const block = blocks.first) {
        blocks.first = block->next;
        mi_free(block);
      }
    }
  }
};

[[gnu::noinline]] void* allocate_uncached(std::size_t bytes) {
  if (cache.state == CacheState::unused) {
    cache.state = CacheState::open;
    thread_local const CloseAtThreadExit close_at_exit;
  }
  return mi_new(bytes);
}

}  // namespace

void* operator new(std::size_t bytes) {
  const std::size_t index = (bytes - 1) / word_bytes;  // Zero bytes give an index out of range.
  if (index >= cache.classes.size()) return mi_new(bytes);
  SizeClass& blocks = cache.classes[index];
  FreeBlock* const block = blocks.first;
  if (block == nullptr) return allocate_uncached(bytes);
  blocks.first = block->next;
  blocks.bytes -= (index + 1) * word_bytes;
  return block;
}

void operator delete(void* memory) noexcept { mi_free(memory); }

void operator delete(void* memory, std::size_t bytes) noexcept {
  const std::size_t index = (bytes - 1) / word_bytes;
  if (index >= cache.classes.size() || memory == nullptr || cache.state != CacheState::open ||
      cache.classes[index].bytes >= class_bytes_max) {
    mi_free(memory);
    return;
  }
  SizeClass& blocks = cache.classes[index];
  blocks.first = new (memory) FreeBlock{blocks.first};
  blocks.bytes += (index + 1) * word_bytes;
}
