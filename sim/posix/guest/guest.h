// The part of a guest process that hands its system calls to the simulated kernel.
//
// The guest keeps its real C library. Linux's syscall user dispatch turns each of its system calls
// into SIGSYS. Its threads, as the C library sets them up for clone(), take turns on one real
// thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "engine/base/time.h"
#include "sim/posix/protocol.h"

namespace perdure::posix {

struct GuestProgram {
  const std::function<int()>& main;
  const std::vector<std::string>& environment;
  Duration hang_after = {};
};

// In the simulator, before the fork. Returns why guests cannot run on this machine, or nothing.
std::string prepare_guests();
// After the fork. `channel` is the socket to the kernel.
[[noreturn]] void become_guest(int channel, const GuestProgram& program);

// --- within guest/ ---

// Returns once the kernel has resumed this thread. From then on its calls are simulated.
void start_dispatch(int channel);
void stop_dispatch();  // for the report of a death
[[noreturn]] void report_death(const framework::Death& death);
std::uint64_t calls_reported();
void maybe_switch_threads();  // at a lock

// The command that has resumed the running thread.
Command& current_command();
// Handles a call that needs nothing of the kernel. Returns false for any other.
bool handle_locally(SystemCall& call, Address instruction, long& result);
long real_call(const SystemCall& call);     // returns -errno
bool emulate_cycle_counter(void* context);  // of a fault; false for another instruction
void find_sanitizer();

}  // namespace perdure::posix
