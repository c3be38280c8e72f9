// The command line of a simulation program: `run`, `replay`, `shrink` and the other subcommands.
#pragma once

#include <string>
#include <vector>

#include "sim/framework/cli/verb.h"

namespace perdure::sim::cli {

struct Program {
  std::string description;
  std::string version;                 // If empty, there is no --version.
  std::vector<VerbEntry> subcommands;  // besides those of the framework
  std::string examples;                // further lines for the overview
};

// `arguments` does not include the program's name. Returns the exit code (report.h).
int run_command_line(const Program& program, std::vector<std::string> arguments);

}  // namespace perdure::sim::cli
