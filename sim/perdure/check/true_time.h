// The check `true-time`: a minority of wrong clocks does not move the time of a cluster. Whatever
// fires, expires or is forgotten does so by a time in a record, so this compares those times with
// the simulator's own clock.
#pragma once

#include <chrono>
#include <string_view>
#include <vector>

#include "sim/framework/world/universe.h"
#include "sim/perdure/check/replicas.h"

namespace perdure::sim {

// The default of --max-clock-offset, by the manual.
inline constexpr Duration clock_offset_max = std::chrono::seconds(2);

class TrueTime {
 public:
  // Precondition: the cluster has formed.
  TrueTime(Universe& universe, std::vector<Host*> nodes, Replicas& replicas);
  TrueTime(const TrueTime&) = delete;
  TrueTime& operator=(const TrueTime&) = delete;

  // While most clocks are known to be right and records commit promptly, old times are wrong too.
  void set_strict(bool is_strict) { is_strict_ = is_strict; }

 private:
  void follow(const CommittedRecord& committed);
  void check(const CommittedRecord& committed, std::string_view what, WallTime time);
  void read_clocks();
  Duration lead_of_majority() const;

  Universe& universe_;
  const std::vector<Host*> nodes_;
  const Duration lead_of_founder_;  // It had no other clock to compare with.
  std::vector<Duration> leads_;     // the most that each clock has been ahead, by any fault
  bool is_strict_ = false;
};

}  // namespace perdure::sim
