// Runs the command line of perdure-sim inside a test.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "sim/program.h"

namespace perdure::sim {

struct CommandResult {
  int exit_code = 0;
  std::string out, err;
};

// Not for subcommands that start workers: a worker would be this test program.
inline CommandResult run_command_line(std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), "perdure-sim");
  std::vector<char*> argv;
  argv.reserve(arguments.size());
  for (std::string& argument : arguments) argv.push_back(argument.data());
  testing::internal::CaptureStdout();
  testing::internal::CaptureStderr();
  const int exit_code = program(static_cast<int>(argv.size()), argv.data());
  return {.exit_code = exit_code,
          .out = testing::internal::GetCapturedStdout(),
          .err = testing::internal::GetCapturedStderr()};
}

}  // namespace perdure::sim
