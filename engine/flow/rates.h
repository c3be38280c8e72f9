// How much of each rate limit is used, by the generic cell rate algorithm: a counter is the time at
// which its whole burst is available again, and each start moves that time by interval / count.
//
// The times are stored with the decisions that changed them, so a new leader continues from there.
// A wall clock that steps forward frees at most one burst. One that steps back delays starts by at
// most the time in which a burst refills.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/time.h"
#include "engine/wire/command.h"
#include "engine/wire/flow_rules.h"

namespace perdure::flow {

class Rates {
 public:
  void load(const std::string& counter, std::uint64_t full_at_us);

  // When the counter allows the next start. Absent: now.
  std::optional<WallTime> blocked_until(const std::string& counter, const wire::Rate& rate,
                                        WallTime now);
  // Precondition: it is not blocked.
  void take(const std::string& counter, const wire::Rate& rate, WallTime now);
  // Undoes a take() of the latest decision.
  void give_back(const std::string& counter, const wire::Rate& rate);

  // Appends a MarkRate for each counter that has changed, and erases some that have long been full.
  void flush(WallTime now, std::vector<wire::Command>& commands);
  // When flush() will erase a counter.
  std::optional<WallTime> next_expiry() const;

 private:
  void set(const std::string& counter, std::uint64_t full_at_us);

  std::map<std::string, std::uint64_t> full_at_us_;
  std::set<std::pair<std::uint64_t, std::string>> by_time_;
  std::set<std::string> changed_;
};

}  // namespace perdure::flow
