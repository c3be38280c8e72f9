// Sums up what the seeds of a campaign did, so that a test which does nothing is noticed.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "sim/tools/service_test/recording.h"

namespace perdure::sim::service_test {

class Totals {
 public:
  void add(const Recording& run);
  // Whether the clients' calls have ended only with terminal errors.
  bool nothing_succeeded() const;
  std::string text() const;  // whole lines

 private:
  std::uint64_t total(std::string_view mark) const;

  std::map<std::string, std::uint64_t, std::less<>> marks_;
  TerminalErrors errors_;  // the first few messages of each handler
  std::map<std::string, std::uint64_t> other_errors_;
};

}  // namespace perdure::sim::service_test
