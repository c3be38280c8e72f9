// Spreads the sweep of an hour's expired invocations over most of the next hour. A sweep then runs
// only a little faster than the invocations arrived, whatever their rate was, and so keeps up
// without a burst.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "engine/base/time.h"

namespace perdure::processor {

class SweepPace {
 public:
  static constexpr Duration sweep_time = std::chrono::minutes(45);
  static constexpr Duration row_interval_max = std::chrono::milliseconds(20);

  explicit SweepPace(std::uint64_t expected_rows) : expected_(expected_rows) {}

  // Small at a low rate, so that no record delays others for long.
  std::size_t batch_rows() const {
    constexpr Duration batch_interval = std::chrono::milliseconds(250);
    return static_cast<std::size_t>(batch_interval / row_interval());
  }

  // A sweep that is behind its schedule by this much catches up with larger batches.
  std::size_t batch_rows(Duration arrears) const {
    return std::max(batch_rows(), static_cast<std::size_t>(arrears / row_interval()));
  }

  // Returns the time from the start of that batch to the start of the next. A new leader passes
  // quickly over the rows that its predecessor has purged.
  Duration after_batch(std::size_t rows, std::size_t purged) {
    constexpr std::size_t skipped_per_purged = 16;
    const Duration interval = row_interval();
    seen_ += rows;
    const auto parts = static_cast<std::int64_t>(purged * skipped_per_purged + rows - purged);
    return interval * parts / std::int64_t{skipped_per_purged};
  }

 private:
  // The estimate is too low while the index of completed invocations is incomplete. The rate then
  // grows with the rows that have been seen.
  Duration row_interval() const {
    const std::uint64_t rows = seen_ < expected_ ? expected_ : (8 * seen_) + 1;
    return std::clamp(sweep_time / static_cast<std::int64_t>(rows), Duration(1), row_interval_max);
  }

  const std::uint64_t expected_;
  std::uint64_t seen_ = 0;
};

}  // namespace perdure::processor
