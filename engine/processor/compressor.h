// Decides which payloads a leader compresses (docs/design/storage.md#compression). Either choice is
// correct: it trades CPU time for disk and network bandwidth.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/time.h"
#include "engine/io/clock.h"

namespace perdure::processor {

// A payload is stored compressed only if its block has at most this share of its size.
inline constexpr std::size_t useful_block_percent = 85;

class Compressor {
 public:
  explicit Compressor(const io::Clock& clock)
      : clock_(clock), since_(clock.steady()), idle_then_(clock.idle()) {}

  // The payload's LZ4 block, or nothing if that does not pay now.
  std::optional<std::string> compress(std::string_view payload);
  // A large record of this size, before compression, took this long from its append to its commit.
  void committed(std::size_t bytes, Duration took);

 private:
  bool has_idle_time();

  const io::Clock& clock_;
  Instant since_;  // The idle time is measured from here.
  Duration idle_then_;
  bool was_idle_ = true;
  bool is_log_slow_ = true;
};

}  // namespace perdure::processor
