// The `dormant` rows (tables/live_index.h) that a leader has erased lately. A query that has read a
// summary gets from here what has left a span since then, so that it misses no invocation.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/time.h"
#include "engine/tables/ranges.h"

namespace perdure::processor {

class Departures {
 public:
  using Rows = std::vector<std::pair<std::string, std::string>>;

  // They are kept only for a while after this call.
  void watch(Instant now) { watched_until_ = now + watched_for; }
  bool is_watched() const { return watched_until_ != Instant(); }

  void add(Lsn lsn, Rows& rows, Instant now) {
    for (auto& row : rows) kept_.emplace_back(lsn, std::move(row));
    while (kept_.size() > kept_max) kept_.pop_front();
    if (now >= watched_until_) *this = {};
  }

  // Some may be missing.
  Rows after(Lsn lsn, const tables::KeyRange& range) const {
    Rows found;
    for (const auto& [erased_by, row] : kept_) {
      if (erased_by > lsn && range.from <= row.first && row.first < range.to) found.push_back(row);
    }
    return found;
  }

 private:
  static constexpr Duration watched_for = std::chrono::seconds(2);
  static constexpr std::size_t kept_max = 2048;

  Instant watched_until_;
  std::deque<std::pair<Lsn, Rows::value_type>> kept_;
};

}  // namespace perdure::processor
