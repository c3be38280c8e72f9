#include "engine/log/copy_pacer.h"

#include <algorithm>

#include "engine/base/check.h"

namespace perdure::log {
namespace {

// Requests to a node that does not respond must not time out one after the other.
constexpr Duration pacer_stalled_after = std::chrono::seconds(1);
constexpr std::size_t bytes_while_stalled = 16 << 10;
constexpr Duration pacer_forgets_after = std::chrono::seconds(5);

}  // namespace

Result<CopyPacer::Permit> CopyPacer::acquire(std::size_t bytes) {
  if (in_flight_ == 0) {
    if (fibers_.now() - progressed_at_ > pacer_forgets_after) {
      window_ = window_min;
      fastest_ = Duration::max();
    }
    progressed_at_ = fibers_.now();
  }
  const io::FiberId self = fibers_.self();
  const auto share = [&] { return std::min(bytes, window_ / 2); };
  const auto fits = [&] { return waiting_.front() == self && in_flight_ + share() <= window_; };
  waiting_.push_back(self);
  Result<void> waited;
  while (waited && !fits()) waited = released_.wait(progressed_at_ + pacer_stalled_after);
  std::erase(waiting_, self);
  released_.notify_all();
  if (!waited && waited.error().code == Code::cancelled) return std::unexpected(waited.error());
  const Permit permit{.bytes = waited ? share() : std::min(bytes, bytes_while_stalled),
                      .granted = fibers_.now()};
  in_flight_ += permit.bytes;
  return permit;
}

void CopyPacer::release(const Permit& permit, std::size_t moved) {
  CHECK(permit.bytes <= in_flight_);
  const bool was_window_used = 2 * in_flight_ + 1 >= window_;
  in_flight_ -= permit.bytes;
  released_.notify_all();
  if (moved == 0) return;
  progressed_at_ = fibers_.now();
  const Duration took = fibers_.now() - permit.granted;
  fastest_ = std::min(fastest_, took);
  if (took - fastest_ <= queue_delay_max) {
    if (was_window_used)
      window_ = std::min(window_ + std::min(moved, permit.bytes) / 4, window_max);
  } else if (permit.granted >= reduced_at_) {
    window_ = std::max(window_ / 2, window_min);
    reduced_at_ = fibers_.now();
  }
}

}  // namespace perdure::log
