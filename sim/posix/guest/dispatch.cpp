// Switches between the guest's threads and the loop that talks to the kernel.
#include <asm/prctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <ucontext.h>
#include <unistd.h>

#include <boost/context/detail/fcontext.hpp>
#include <cerrno>
#include <csignal>

#include "engine/base/check.h"
#include "sim/posix/guest/guest.h"

namespace perdure::posix {
namespace {

namespace context = boost::context::detail;

constexpr std::size_t restorer_bytes = 16;  // of the C library's code that ends a signal handler

// Linux reads this at each system call.
volatile char selector = SYSCALL_DISPATCH_FILTER_ALLOW;
int kernel_channel = -1;
Command command;
Report report;
std::uint64_t report_count = 0;
context::fcontext_t loop_context = nullptr;
Address loop_thread_pointer = 0;
alignas(64) std::array<std::byte, std::size_t{256} << 10> loop_stack;

void set_thread_pointer(Address pointer) {
  real_call({SYS_arch_prctl, {ARCH_SET_FS, static_cast<long>(pointer)}});
}

void raise_real(int signal) {
  real_call({SYS_tgkill, {real_call({SYS_getpid}), real_call({SYS_gettid}), signal}});
}

void send_report() {
  const bool has_stack = report.kind == Report::Kind::stack || report.kind == Report::Kind::death;
  const std::size_t bytes = has_stack ? sizeof report : offsetof(Report, death);
  real_call(
      {SYS_sendto,
       {kernel_channel, reinterpret_cast<long>(&report), static_cast<long>(bytes), MSG_NOSIGNAL}});
}

void receive_command() {
  const SystemCall read = {SYS_read,
                           {kernel_channel, reinterpret_cast<long>(&command), sizeof command}};
  if (real_call(read) != sizeof command) real_call({SYS_exit_group});  // The simulator is gone.
}

// Continues in the C library's clone(), as the new thread.
[[gnu::no_sanitize_address]] void enter_new_thread(context::transfer_t from) {
  loop_context = from.fctx;
  selector = SYSCALL_DISPATCH_FILTER_BLOCK;
  asm volatile("mov %0, %%rsp; xor %%eax, %%eax; jmp *%1"
               :
               : "d"(command.thread.stack), "c"(command.thread.instruction)
               : "rax", "memory");
}

[[gnu::no_sanitize_address]] void run_thread() {
  constexpr Address untouched_bytes = 1024;  // clone() has put its arguments on the new stack.
  context::fcontext_t thread = command.thread.context;
  if (thread == nullptr) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the kernel keeps addresses as numbers
    auto* const top = reinterpret_cast<void*>(command.thread.stack - untouched_bytes);
    thread = context::make_fcontext(top, untouched_bytes, enter_new_thread);
  }
  set_thread_pointer(command.thread.thread_pointer);
  thread = context::jump_fcontext(thread, nullptr).fctx;
  set_thread_pointer(loop_thread_pointer);
  report.thread = command.thread;
  report.thread.context = thread;
}

[[gnu::no_sanitize_address]] void serve_kernel(context::transfer_t first_thread) {
  report.thread = {.context = first_thread.fctx, .thread_pointer = loop_thread_pointer};
  while (true) {
    ++report_count;
    send_report();
    receive_command();
    if (command.kind == Command::Kind::execute) {
      report.kind = Report::Kind::result;
      report.result = real_call(command.call);
    } else {
      run_thread();
    }
  }
}

// On a thread: sends the report, and returns when the kernel resumes the thread.
void wait_for_kernel() {
  while (true) {
    loop_context = context::jump_fcontext(loop_context, nullptr).fctx;
    if (command.kind == Command::Kind::resume) return;
    if (command.kind == Command::Kind::stop) raise_real(SIGTRAP);
    report.kind = Report::Kind::stack;
    report.death.stack = framework::Stack::capture(command.thread.instruction);
  }
}

// The sanitizer's prologue may map memory, which would raise the signal again without end.
[[gnu::no_sanitize_address]] void on_system_call(int /*signal*/, siginfo_t* info,
                                                 void* interrupted) {
  selector = SYSCALL_DISPATCH_FILTER_ALLOW;
  greg_t* const registers = static_cast<ucontext_t*>(interrupted)->uc_mcontext.gregs;
  SystemCall call = {info->si_syscall,
                     {registers[REG_RDI], registers[REG_RSI], registers[REG_RDX],
                      registers[REG_R10], registers[REG_R8], registers[REG_R9]}};
  const auto instruction = static_cast<Address>(registers[REG_RIP]);
  if (call.number == SYS_tgkill && call.arguments[2] == SIGABRT) raise_real(SIGABRT);
  long result = 0;
  if (!handle_locally(call, instruction, result)) {
    command.thread.instruction = instruction;
    report.kind = Report::Kind::call;
    report.call = call;
    wait_for_kernel();
    result = command.result;
  }
  registers[REG_RAX] = result;
  selector = SYSCALL_DISPATCH_FILTER_BLOCK;
}

}  // namespace

// It leaves errno alone, and works with any thread pointer.
[[gnu::no_sanitize_address]] long real_call(const SystemCall& call) {
  const long* const arguments = call.arguments.data();
  long result = call.number;
  asm volatile("mov 24(%4), %%r10; mov 32(%4), %%r8; mov 40(%4), %%r9; syscall"
               : "+a"(result)
               : "D"(arguments[0]), "S"(arguments[1]), "d"(arguments[2]), "b"(arguments)
               : "rcx", "r8", "r9", "r10", "r11", "memory");
  return result;
}

void start_dispatch(int channel) {
  kernel_channel = channel;
  struct sigaction action = {};
  action.sa_sigaction = on_system_call;
  action.sa_flags = SA_SIGINFO | SA_NODEFER;  // Other threads run before a handler returns.
  CHECK(::sigaction(SIGSYS, &action, nullptr) == 0);
  CHECK(::sigaction(SIGSYS, nullptr, &action) == 0);
  CHECK(::prctl(PR_SET_SYSCALL_USER_DISPATCH, PR_SYS_DISPATCH_ON, action.sa_restorer,
                restorer_bytes, &selector) == 0);
  real_call({SYS_arch_prctl, {ARCH_GET_FS, reinterpret_cast<long>(&loop_thread_pointer)}});
  loop_context = context::make_fcontext(loop_stack.data() + loop_stack.size(), loop_stack.size(),
                                        serve_kernel);
  wait_for_kernel();
  selector = SYSCALL_DISPATCH_FILTER_BLOCK;
}

void stop_dispatch() { selector = SYSCALL_DISPATCH_FILTER_ALLOW; }

void report_death(const framework::Death& death) {
  report.kind = Report::Kind::death;
  report.death = death;
  while (true) {
    send_report();
    receive_command();
    if (command.kind == Command::Kind::stop) raise_real(SIGTRAP);
  }
}

std::uint64_t calls_reported() { return report_count; }

Command& current_command() { return command; }

void maybe_switch_threads() {
  if (selector != SYSCALL_DISPATCH_FILTER_BLOCK || command.locks_left == 0) return;
  if (--command.locks_left == 0) real_call({call_switch_threads});
}

}  // namespace perdure::posix
