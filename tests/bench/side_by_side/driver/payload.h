// Request bodies that cost no CPU per request: each is a slice of a pool that is generated once.
#pragma once

#include <cstddef>
#include <random>
#include <string>
#include <string_view>

#include "options.h"

namespace bench {

class PayloadPool {
 public:
  // The pool is many times larger than a compressor's window, so that slices seldom overlap.
  PayloadPool(PayloadKind kind, std::size_t slice_bytes_max);

  // The bytes at a random offset. They live as long as the pool.
  std::string_view slice(std::size_t bytes);

 private:
  std::mt19937_64 random_;
  std::string bytes_;
};

}  // namespace bench
