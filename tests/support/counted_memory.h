// An io::Memory whose state the test sets.
#pragma once

#include <cstdint>

#include "engine/io/memory.h"

namespace tests {

struct CountedMemory final : perdure::io::Memory {
  bool is_short() override { return short_now; }
  bool reserve(std::uint64_t bytes) override {
    if (reserved + bytes > reservable) return false;
    reserved += bytes;
    return true;
  }
  void release(std::uint64_t bytes) override { reserved -= bytes; }

  bool short_now = false;
  std::uint64_t reservable = UINT64_MAX / 2, reserved = 0;
};

}  // namespace tests
