// How this program is started again: by itself for a worker, and by a user who pastes a command
// that it has printed.
//
// A simulation inside a unit test does not own main(). There the subcommand travels in the
// environment variable PERDURE_SIM, and the arguments select the test.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/framework/world/loop.h"

namespace perdure::sim::cli {

inline constexpr const char* this_executable = "/proc/self/exe";

struct Self {
  std::string name = "perdure-sim";  // as the user typed it
  std::string test_argument = {};    // selects the unit test; empty in a program of its own

  // For a program with code of its user, which may have global variables and may crash.
  bool forks_each_seed = false;
  // What a dead child of this process has written to standard error about its death, if anything.
  std::optional<Finding> (*explain_death)(std::string_view errors) = nullptr;
  // A fork would not copy the other processes of a run, so a sweep runs each branch from the start.
  bool has_guest_processes = false;
  // For a replay under a debugger. The incarnation is the one that the finding names, as "n1.2".
  bool is_debugged = false;
  std::string debugged_incarnation = {};
};
Self& self();

bool is_under_debugger();

// A shell command that runs this program with `arguments`, such as {"replay", token}.
std::string command_text(const std::vector<std::string>& arguments);

// In a forked child: becomes `executable` with these arguments, or exits with 127.
[[noreturn]] void exec_subcommand(const std::string& executable,
                                  const std::vector<std::string>& arguments);

// The arguments in PERDURE_SIM, if it is set.
std::optional<std::vector<std::string>> arguments_from_environment();

}  // namespace perdure::sim::cli
