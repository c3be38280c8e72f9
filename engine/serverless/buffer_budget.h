// Bounds the memory of the Lambda payloads that one shard holds.
//
// A holder never waits for more, so waiting cannot deadlock.
#pragma once

#include <cstdint>
#include <utility>

#include "engine/base/usage.h"
#include "engine/io/fibers.h"

namespace perdure::serverless {

class BufferBudget {
 public:
  BufferBudget(io::Fibers& fibers, std::uint64_t bytes_max)
      : bytes_max_(bytes_max), released_(fibers) {}

  class Share {
   public:
    explicit Share(BufferBudget& budget) : budget_(budget) {}
    ~Share() { release(); }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    // Grows the share to `bytes`. An empty share first waits until they fit, or until no other
    // share holds anything. Errors: timed_out, cancelled.
    Result<void> grow_to(std::uint64_t bytes, Instant deadline) {
      while (bytes_ == 0 && budget_.held_ > 0 && budget_.held_ + bytes > budget_.bytes_max_) {
        TRY_VOID(budget_.released_.wait(deadline));
      }
      if (bytes <= bytes_) return {};
      budget_.held_ += bytes - bytes_;
      bytes_ = bytes;
      return {};
    }
    void release() {
      if (bytes_ == 0) return;
      budget_.held_ -= std::exchange(bytes_, 0);
      budget_.released_.notify_all();
    }

   private:
    BufferBudget& budget_;
    std::uint64_t bytes_ = 0;
  };

 private:
  const std::uint64_t bytes_max_;
  Usage<"serverless.buffer_bytes"> held_;
  io::Event released_;
};

}  // namespace perdure::serverless
