// A lock for the short sections that the event loops share with blocking threads.
#pragma once

#include <atomic>

namespace perdure::rocks {

// Held for a look at a map, never across a call of the database.
class SpinLock {
 public:
  void lock() {
    while (held_.test_and_set(std::memory_order_acquire)) {
    }
  }
  void unlock() { held_.clear(std::memory_order_release); }

 private:
  std::atomic_flag held_;
};

}  // namespace perdure::rocks
