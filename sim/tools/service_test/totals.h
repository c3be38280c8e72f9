// Sums up what the seeds of a campaign did, so that a test which does nothing is noticed.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "sim/tools/service_test/recording.h"

namespace perdure::sim::service_test {

// Names the steps that no fault has hit, in whole lines. Empty if there is none.
std::string undisturbed_text(const std::map<std::string, bool>& steps);

// For a run in which time was skipped, although the service read the real clock.
inline constexpr std::string_view real_clock_note =
    "Time was skipped, but the service's own clock could not be moved, so code that reads it does "
    "not see that time. That takes Node.js, Python or the JVM, behind --run or in the test's "
    "process.";

class Totals {
 public:
  void add(const Recording& run);
  // Whether the clients' calls have ended only with terminal errors.
  bool nothing_succeeded() const;
  std::string text() const;  // whole lines

 private:
  std::uint64_t total(std::string_view mark) const;

  std::map<std::string, std::uint64_t, std::less<>> marks_;
  std::map<std::string, bool> steps_;
  bool clock_moved_ = true;
  TerminalErrors errors_;  // the first few messages of each handler
  std::map<std::string, std::uint64_t> other_errors_;
};

}  // namespace perdure::sim::service_test
