// The part of gtest.h that does not depend on GoogleTest.
#pragma once

#include <string>
#include <vector>

#include "sim/framework/api/simulation.h"

namespace perdure::framework {

struct TestRun {
  int exit_code = 0;
  std::string output;
};

// Runs the subcommand `run` with `options` in another process of this program. `test_argument`
// makes that process run the current test, and so reach this call. There the call does not return.
TestRun run_in_test(Scenario scenario, const std::vector<std::string>& options,
                    const std::string& test_argument);

}  // namespace perdure::framework
