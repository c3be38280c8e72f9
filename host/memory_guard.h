// Implements io::Memory by the resident size of the process.
//
//     0                     50%                    80%            90%         limit
//     ├─ the allocator keeps ┼─ it returns freed ───┼─ is_short() ─┼─ reserve() ─┤
//        freed pages            pages at once                         fails
//
// Reservations count towards the last mark. The rest is left for work that has begun, and for what
// the kernel charges to a cgroup. The guard has no thread: callers take the samples.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "engine/base/time.h"
#include "engine/io/memory.h"

namespace perdure::host {

class MemoryGuard : public io::Memory {
 public:
  // The guard calls these from any thread.
  struct System {
    std::function<Instant()> now;
    std::function<std::uint64_t()> resident_bytes;
    std::function<void(bool keeps)> keep_freed_pages;
    std::function<void()> return_freed_pages;  // those of the calling thread
  };

  MemoryGuard(std::uint64_t limit_bytes, System system);

  // Above the first mark, the guard calls `trim` once a second, from any thread. Without that, the
  // caches that an overload has filled can keep an idle server short. Set it before the first use.
  void on_pressure(std::function<void()> trim);

  bool is_short() override;
  bool reserve(std::uint64_t bytes) override;
  void release(std::uint64_t bytes) override;

 private:
  std::uint64_t resident();  // at most a millisecond old
  std::uint64_t percent(std::uint64_t of_limit) const { return limit_bytes_ / 100 * of_limit; }

  const std::uint64_t limit_bytes_;
  const System system_;
  std::function<void()> trim_;
  std::atomic<Instant> next_sample_{}, next_return_{}, next_trim_{};
  std::atomic<std::uint64_t> resident_ = 0, reserved_ = 0;
  std::atomic<bool> keeps_freed_pages_ = true;
};

}  // namespace perdure::host
