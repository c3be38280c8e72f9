// The memory guard of a real process.
#pragma once

#include "host/memory_guard.h"

namespace perdure::net {

class Loop;

// Returns the memory that a loop's thread keeps for reuse. Call it on that thread.
void trim_thread_caches(Loop& loop);

class MemoryGuard final : public host::MemoryGuard {
 public:
  using host::MemoryGuard::MemoryGuard;
  static System this_process();
};

}  // namespace perdure::net
