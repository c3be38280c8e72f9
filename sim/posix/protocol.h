// The messages between the simulated kernel and a guest process, over a socket of packets.
//
//     kernel ── Command: resume this thread ──► guest
//     kernel ◄── Report: it makes this call ─── guest
//
// Each command gets one report, so the two processes never run at the same time.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "sim/framework/api/death.h"

namespace perdure::posix {

using Address = std::uintptr_t;  // in the guest

struct SystemCall {
  long number = 0;
  std::array<long, 6> arguments = {};
};

// Calls that Linux does not have.
inline constexpr long call_switch_threads = 1000;  // at a lock, if Command::locks_left says so
inline constexpr long call_wait_for_clock = 1001;  // A thread does nothing but read the clock.
inline constexpr long call_resolve_name = 1002;    // (name); returns its IPv4 address

// Mappings get their addresses in order from these ranges, so those are the same in every run.
inline constexpr Address anonymous_range = Address{0x2000} << 32;
inline constexpr Address file_range = Address{0x4000} << 32;
inline constexpr Address end_of_ranges = Address{0x5000} << 32;
inline constexpr std::size_t page_bytes = 4096;
constexpr std::size_t whole_pages(std::size_t bytes) {
  return (bytes + page_bytes - 1) / page_bytes * page_bytes;
}

// The kernel keeps this for each thread, and gives it back to resume the thread.
struct ThreadState {
  void* context = nullptr;  // null until the thread has started
  Address thread_pointer = 0;
  Address stack = 0;        // at its start
  Address instruction = 0;  // after its last call
  std::uint64_t signal_mask = 0;
  int id = 0;
};

struct Command {
  enum class Kind : std::uint8_t {
    resume,
    show_stack,  // of `thread`
    execute,     // `call`, on the real kernel
    stop,        // for a debugger, in `thread`
  };
  Kind kind = Kind::resume;
  ThreadState thread = {};
  long result = 0;  // of the thread's last call
  SystemCall call = {};
  std::int64_t monotonic_ns = 0, real_ns = 0;
  std::uint64_t locks_left = 0;   // until call_switch_threads; 0: no limit
  bool wakes_spuriously = false;  // from its next wait for a condition
};

struct Report {
  enum class Kind : std::uint8_t { call, result, stack, death };
  Kind kind = Kind::call;
  ThreadState thread = {};
  SystemCall call = {};
  long result = 0;
  framework::Death death = {};  // It is sent only with the last two kinds.
};

}  // namespace perdure::posix
