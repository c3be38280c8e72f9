#include "host/signals.h"

#include <sys/mman.h>
#include <sys/syscall.h>
#include <ucontext.h>

#include <cstring>

#include "engine/base/check.h"

namespace perdure::host {
namespace {

struct Registers {
  std::uintptr_t instruction = 0, stack = 0, call_number = 0;
};

Registers registers_of(const void* context) {
  const mcontext_t& machine = static_cast<const ucontext_t*>(context)->uc_mcontext;
#ifdef __x86_64__
  const auto get = [&](int index) { return static_cast<std::uintptr_t>(machine.gregs[index]); };
  return {.instruction = get(REG_RIP), .stack = get(REG_RSP), .call_number = get(REG_RAX)};
#else
  return {.instruction = machine.pc, .stack = machine.sp, .call_number = machine.regs[8]};
#endif
}

}  // namespace

void ensure_signal_stack() {
  constexpr std::size_t bytes = std::size_t{1} << 20;
  stack_t stack = {};
  CHECK(::sigaltstack(nullptr, &stack) == 0);
  if ((stack.ss_flags & SS_DISABLE) == 0) return;
  stack = {.ss_sp = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0),
           .ss_flags = 0,
           .ss_size = bytes};
  CHECK(stack.ss_sp != MAP_FAILED);
  CHECK(::sigaltstack(&stack, nullptr) == 0);
}

std::uintptr_t interrupted_instruction(const void* context) {
  return registers_of(context).instruction;
}

// Other memory so close to the stack pointer would not have faulted.
bool is_stack_overflow(const siginfo_t& info, const void* context) {
  constexpr std::uintptr_t nearby = std::uintptr_t{16} << 10;
  const auto address = reinterpret_cast<std::uintptr_t>(info.si_addr);
  const std::uintptr_t stack = registers_of(context).stack;
  return info.si_signo == SIGSEGV && address + nearby > stack && address < stack + nearby;
}

// The kernel has set the registers so that the call is repeated.
bool is_in_futex_wait(const void* context) {
#ifdef __x86_64__
  constexpr std::uint16_t system_call = 0x050f;
#else
  constexpr std::uint32_t system_call = 0xd4000001;
#endif
  const Registers registers = registers_of(context);
  // NOLINTNEXTLINE(performance-no-int-to-ptr): a register holds the address
  const auto* const instruction = reinterpret_cast<const void*>(registers.instruction);
  return registers.call_number == SYS_futex &&
         std::memcmp(instruction, &system_call, sizeof system_call) == 0;
}

}  // namespace perdure::host
