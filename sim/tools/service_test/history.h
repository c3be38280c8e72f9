// What the seeds of one test in a test runner have seen. Each seed is a process of its own, so they
// hand it on in a file.
#pragma once

#include <map>
#include <set>
#include <string>

#include "engine/base/result.h"
#include "sim/tools/service_test/proxy.h"

namespace perdure::sim::service_test {

struct History {
  // Outside waits that the test left to their timeout. Later seeds decide in the same way.
  std::set<std::string> unanswered;
  DisturbedSteps steps;
  std::map<std::string, std::string> notes;  // as in Simulated
};

// A file that is missing or empty holds an empty history. Errors of both name the file.
Result<History> read_history(const std::string& path);
Result<void> write_history(const std::string& path, const History& history);

}  // namespace perdure::sim::service_test
