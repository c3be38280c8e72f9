// Tells the engine whether the process has memory left for more work.
//
// Budgets bound what the engine counts. This interface covers the rest: copies in transit, the
// allocator's overhead, and responses that clients read slowly. All shards share one instance, and
// no call parks.
#pragma once

#include <cstdint>

namespace perdure::io {

class Memory {
 public:
  virtual ~Memory() = default;
  // True while the process is near its limit. The caller should then begin no new work.
  virtual bool is_short() = 0;
  // Sets bytes aside that the caller is about to use. False: they do not fit, and nothing changed.
  virtual bool reserve(std::uint64_t bytes) = 0;
  virtual void release(std::uint64_t bytes) = 0;
};

}  // namespace perdure::io
