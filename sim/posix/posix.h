// Runs unchanged C and C++ code on a simulated host (CMake target Perdure::posix). Its threads,
// files, sockets, clocks and randomness are simulated, also inside its libraries.
// docs/user/simulate_existing_code.md is the tutorial, and lists what is supported.
//
//     simulation.add_node("n1", posix::program(server_main, {"server", "--port", "7000"}));
//     simulation.add_client("reader", [&](io::Process& client) {
//       const posix::Exit got = posix::run(client, [] { return std::puts(get("n1")) < 0; });
//     });
//
// Each run is a process that is forked from the simulation. It sees the scenario's variables as
// they are at that moment, and its changes to them, or to global variables, stay its own. It
// reports to the scenario through its standard output and its exit status. A call on the
// Simulation, a History or the io::Process fails the seed.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/framework/api/simulation.h"

namespace perdure::posix {

struct Options {
  std::vector<std::string> environment = {};  // "NAME=value". Otherwise it has only TZ=UTC.
  // Receives each line of the standard output, without its newline, as soon as it is written, or
  // each MiB of a longer line. It runs in the scenario's process, and must not wait.
  std::function<void(std::string_view line)> on_line = {};
};

struct Exit {
  int status = 0;      // 137 if the calling fiber was cancelled
  std::string output;  // the last MiB of the standard output
};

// Runs `main` as a process on the host of the calling fiber, and waits until it exits. A crash of
// that host ends it too. Its death by a signal, a deadlock or an unsupported call fails the seed.
Exit run(io::Process& host, const std::function<int()>& main, const Options& options = {});

// A node or a client that only runs `main`. `arguments` begins with the name of the program.
io::Main program(int (*main)(int argc, char** argv), std::vector<std::string> arguments,
                 Options options = {});

}  // namespace perdure::posix
