// The check `read-index`: a replica that runs a read waits for every record that was applied
// anywhere before the read began, or five seconds earlier for a stale read.
#pragma once

#include <cstdint>
#include <map>

#include "sim/framework/world/universe.h"
#include "sim/perdure/check/replicas.h"

namespace perdure::sim {

// The documented 5 s, by a clock that may drift.
inline constexpr Nanos read_staleness_max = 5500 * millisecond;

class ReadIndexRule {
 public:
  explicit ReadIndexRule(Universe& universe);  // It must outlive the run.

  void follow(const CommittedRecord& committed);
  void forget_log() { changes_.clear(); }

 private:
  void check(const TraceEvent& event);

  Universe& universe_;
  std::map<PartitionId, std::map<Nanos, Lsn>> changes_;
  std::map<std::uint64_t, Nanos> reads_;  // when each began
};

}  // namespace perdure::sim
