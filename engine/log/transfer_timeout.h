// The timeout of requests that carry records. A batch has at least one record, whose size the
// caller may not know. With a fixed timeout, a large one would never cross a slow link, and each
// attempt would occupy that link again.
#pragma once

#include <algorithm>
#include <chrono>

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "engine/io/fibers.h"

namespace perdure::log {

class TransferTimeout {
 public:
  // Calls `transfer` with a deadline, and returns its result. A slow failure doubles the timeout,
  // and a quick success halves it.
  template <class Transfer>
  auto run(io::Fibers& fibers, Transfer transfer) {
    const Instant begun = fibers.now();
    auto result = transfer(begun + timeout_);
    const bool is_slow = fibers.now() - begun >= timeout_ / slow_share;
    if (!result && is_slow) timeout_ = std::min(2 * timeout_, timeout_max);
    if (result && !is_slow) timeout_ = std::max(timeout_ / 2, timeout_min);
    return result;
  }

 private:
  static constexpr Duration timeout_min = std::chrono::seconds(2);
  static constexpr Duration timeout_max = std::chrono::seconds(32);
  static constexpr int slow_share = 8;  // A transfer may divide its time among several nodes.

  Duration timeout_ = timeout_min;
};

}  // namespace perdure::log
