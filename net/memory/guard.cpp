#include "net/memory/guard.h"

#include <fcntl.h>
#include <mimalloc.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <string_view>

#include "engine/base/number.h"
#include "net/loop/fd.h"
#include "net/loop/loop.h"
#include "net/memory/allocator_hook.h"

// Only the server links mimalloc, and only without sanitizers. Elsewhere these are null.
#pragma weak mi_collect
#pragma weak mi_option_get
#pragma weak mi_option_set

namespace perdure::net {
namespace {

// The options that delay the return of freed pages to the system.
#if MI_MALLOC_VERSION >= 212
constexpr std::array page_delay_options = {mi_option_purge_delay};
#else
constexpr std::array page_delay_options = {mi_option_decommit_delay,
                                           mi_option_segment_decommit_delay};
#endif

// The second number of statm counts the resident pages. Returns 0 if /proc is not mounted.
std::uint64_t resident_in_statm(const Fd& statm) {
  std::array<char, 128> buffer;
  const ssize_t size = ::pread(statm.get(), buffer.data(), buffer.size(), 0);
  if (size <= 0) return 0;
  std::string_view text(buffer.data(), static_cast<std::size_t>(size));
  text.remove_prefix(text.find(' ') + 1);
  return number_in(text.substr(0, text.find(' '))).value_or(0) *
         static_cast<std::uint64_t>(::getpagesize());
}

}  // namespace

void trim_thread_caches(Loop& loop) {
  loop.scheduler.stacks().return_unused_pages();
  if (&flush_block_cache != nullptr) flush_block_cache();
  if (&mi_collect != nullptr) mi_collect(/*force=*/true);
}

MemoryGuard::System MemoryGuard::this_process() {
  // The file stays open, because overload may use up the descriptors.
  const auto statm = std::make_shared<Fd>(::open("/proc/self/statm", O_RDONLY | O_CLOEXEC));
  System system{.now = [] { return Instant(std::chrono::steady_clock::now().time_since_epoch()); },
                .resident_bytes = [statm] { return resident_in_statm(*statm); },
                .keep_freed_pages = [](bool) {},
                .return_freed_pages = [] {}};
  if (&mi_collect == nullptr) return system;
  static const auto usual_delays_ms = [] {
    std::array<long, page_delay_options.size()> delays{};
    std::ranges::transform(page_delay_options, delays.begin(), mi_option_get);
    return delays;
  }();
  system.keep_freed_pages = [](bool keeps) {
    // Without a delay, newer versions of mimalloc no longer look at the pages that already wait.
    if (!keeps) mi_collect(/*force=*/true);
    for (std::size_t i = 0; i < page_delay_options.size(); ++i)
      mi_option_set(page_delay_options.at(i), keeps ? usual_delays_ms.at(i) : 0);
  };
  system.return_freed_pages = [] { mi_collect(/*force=*/true); };
  return system;
}

}  // namespace perdure::net
