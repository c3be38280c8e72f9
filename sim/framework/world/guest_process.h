// A guest process of Perdure::posix is a fork of the simulator, so it has a copy of the simulation.
// A call on that copy would be lost without a trace.
#pragma once

#include <cstdio>
#include <cstdlib>

namespace perdure::sim {

inline bool is_guest_process = false;

inline void refuse_in_guest_process() {
  if (!is_guest_process) return;
  std::fputs(
      "\ncode under posix::run() cannot use Simulation, History or io::Process; print a line "
      "for Options::on_line, or use the result of posix::run()\n",
      stderr);
  std::abort();
}

}  // namespace perdure::sim
