// Runs a node of your own system on real sockets, files and clocks (CMake target Perdure::runner).
//
//     int main() { return runner::run({.data_dir = "data"}, my_node) ? 0 : 1; }
#pragma once

#include <cstddef>
#include <string>

#include "engine/base/cxx23.h"
#include "engine/base/result.h"
#include "engine/io/process.h"

namespace perdure::runner {

struct Options {
  // The root of io::Disk. It is created, and locked against a second process. If it is empty, every
  // call of the disk fails.
  std::string data_dir = {};
  io::Level log_level = io::Level::info;  // Trace events from this level on go to standard error.
  // Of each fiber: 64 KiB to 64 MiB. An overflow ends the process with a message and SIGSEGV.
  std::size_t stack_bytes = std::size_t{64} << 10;
};

// Runs `main` on the calling thread until it returns. SIGTERM ends the process at once, as it does
// in the simulation.
// Errors: conflict, if another process has the data directory; others, if it cannot be opened;
// invalid, for a stack size out of range.
Result<void> run(const Options& options, const io::Main& main);

}  // namespace perdure::runner
