#include "host/memory_guard.h"

#include <chrono>
#include <utility>

#include "engine/base/check.h"

namespace perdure::host {
namespace {

constexpr std::uint64_t retention_ends_percent = 50, short_percent = 80, reservable_percent = 90;
constexpr Duration resident_sample_every = std::chrono::milliseconds(1);
constexpr Duration return_pages_every = std::chrono::milliseconds(100);
constexpr Duration trim_caches_every = std::chrono::seconds(1);

}  // namespace

MemoryGuard::MemoryGuard(std::uint64_t limit_bytes, System system)
    : limit_bytes_(limit_bytes), system_(std::move(system)) {}

void MemoryGuard::on_pressure(std::function<void()> trim) { trim_ = std::move(trim); }

bool MemoryGuard::is_short() { return resident() > percent(short_percent); }

bool MemoryGuard::reserve(std::uint64_t bytes) {
  const std::uint64_t used = resident();
  if (used + (reserved_ += bytes) <= percent(reservable_percent)) return true;
  release(bytes);
  return false;
}

void MemoryGuard::release(std::uint64_t bytes) {
  const std::uint64_t before = reserved_.fetch_sub(bytes);
  CHECK(before >= bytes);
}

// Two threads may take a sample at once, which does no harm.
std::uint64_t MemoryGuard::resident() {
  const Instant now = system_.now();
  if (now < next_sample_.load()) return resident_;
  next_sample_ = now + resident_sample_every;
  std::uint64_t bytes = system_.resident_bytes();
  const bool keeps = bytes < percent(retention_ends_percent);
  if (keeps_freed_pages_.exchange(keeps) != keeps) system_.keep_freed_pages(keeps);
  if (!keeps && trim_ && now >= next_trim_.load()) {
    next_trim_ = now + trim_caches_every;
    trim_();
  }
  if (!keeps && now >= next_return_.load()) {
    next_return_ = now + return_pages_every;
    system_.return_freed_pages();
    bytes = system_.resident_bytes();
  }
  return resident_ = bytes;
}

}  // namespace perdure::host
