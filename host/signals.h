// What the handlers of fatal signals need in a process with fibers.
#pragma once

#include <csignal>
#include <cstdint>

namespace perdure::host {

// Gives this thread a stack for handlers with SA_ONSTACK, unless it has one. The stack of the
// interrupted fiber may be full.
void ensure_signal_stack();

// These take the third argument of a handler with SA_SIGINFO.
std::uintptr_t interrupted_instruction(const void* context);
bool is_stack_overflow(const siginfo_t& info, const void* context);
bool is_in_futex_wait(const void* context);  // The handler must have SA_RESTART.

}  // namespace perdure::host
