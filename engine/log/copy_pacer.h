// Paces the bulk copies between a shard and one other node: snapshots, a follower's backlog, and
// repairs. They share a connection with gossip, Raft and appends, which wait behind whatever is
// queued.
//
// As in LEDBAT (RFC 6817), a window bounds the bytes in flight. It grows while requests take little
// longer than the fastest one, and halves otherwise. So it needs no setting for the link's speed.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>

#include "engine/base/result.h"
#include "engine/io/fibers.h"

namespace perdure::log {

class CopyPacer {
 public:
  static constexpr std::size_t window_min = 128 << 10, window_max = 8 << 20;
  static constexpr Duration queue_delay_max = std::chrono::milliseconds(25);

  struct Permit {
    std::size_t bytes = 0;
    Instant granted;
  };

  explicit CopyPacer(io::Fibers& fibers) : fibers_(fibers), released_(fibers) {}

  // Parks until up to `bytes` may be requested or sent, in the order of the calls. Error:
  // cancelled.
  Result<Permit> acquire(std::size_t bytes);
  // `moved` is 0 after an error.
  void release(const Permit& permit, std::size_t moved);

 private:
  io::Fibers& fibers_;
  io::Event released_;
  std::deque<io::FiberId> waiting_;
  std::size_t window_ = window_min, in_flight_ = 0;
  Duration fastest_ = Duration::max();
  Instant progressed_at_, reduced_at_;
};

}  // namespace perdure::log
