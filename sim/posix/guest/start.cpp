// Makes a fork of the simulator look like a process that has just been started.
#include <dlfcn.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <malloc.h>
#include <pthread.h>
#include <stdio_ext.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>

#include "engine/base/check.h"
#include "host/sanitizer.h"
#include "sim/framework/api/death_watch.h"
#include "sim/framework/api/real_world.h"
#include "sim/framework/world/guest_process.h"
#include "sim/posix/guest/guest.h"

namespace perdure::posix {

namespace {

constexpr rlim_t guest_memory_bytes = rlim_t{8} << 30;
constexpr std::size_t thread_stack_bytes = std::size_t{8} << 20;

// The functions of the vDSO answer without a system call.
struct VdsoFunction {
  const char* name = nullptr;
  std::uint32_t call = 0;
  void* address = nullptr;
};
std::array<VdsoFunction, 6> vdso_functions = {{{"__vdso_clock_gettime", SYS_clock_gettime},
                                               {"__vdso_clock_getres", SYS_clock_getres},
                                               {"__vdso_gettimeofday", SYS_gettimeofday},
                                               {"__vdso_time", SYS_time},
                                               {"__vdso_getcpu", SYS_getcpu},
                                               {"__vdso_getrandom", SYS_getrandom}}};

// As a debugger does it, because the pages may be sealed against mprotect().
void make_vdso_use_system_calls() {
  const int memory = ::open("/proc/self/mem", O_WRONLY);
  for (const VdsoFunction& function : vdso_functions) {
    if (function.address == nullptr) continue;
    // mov $call, %eax; syscall; ret
    const std::uint64_t code = 0xc3'050f'00000000'b8 | std::uint64_t{function.call} << 8;
    const bool can_write_through_proc_self_mem =
        ::pwrite(memory, &code, sizeof code, reinterpret_cast<off_t>(function.address)) ==
        sizeof code;
    CHECK(can_write_through_proc_self_mem);
  }
  ::close(memory);
}

void set_up_memory() {
  // Each thread then has an arena in the anonymous range, and none reuses the simulator's heap.
  ::mallopt(M_ARENA_MAX, 1 << 20);
  // These would otherwise depend on what the simulator has freed.
  ::mallopt(M_MMAP_THRESHOLD, 1 << 20);
  ::mallopt(M_TRIM_THRESHOLD, 2 << 20);
  ::mallopt(M_PERTURB, 0);  // Fresh arenas make even uninitialized bytes repeat.
  pthread_attr_t attributes;
  ::pthread_attr_init(&attributes);
  ::pthread_attr_setstacksize(&attributes, thread_stack_bytes);
  ::pthread_attr_setguardsize(&attributes, std::size_t{1} << 20);  // as below a real main thread
  ::pthread_setattr_default_np(&attributes);
  if (host::has_address_sanitizer()) return;
  rlimit limit = {};
  ::getrlimit(RLIMIT_AS, &limit);
  limit.rlim_cur = limit.rlim_max;  // An arena reserves far more addresses than it uses.
  ::setrlimit(RLIMIT_AS, &limit);
  limit = {.rlim_cur = guest_memory_bytes, .rlim_max = guest_memory_bytes};
  ::setrlimit(RLIMIT_DATA, &limit);
}

void* run_main(void* argument) {
  const auto& program = *static_cast<const GuestProgram*>(argument);
  ::clearenv();
  ::setenv("TZ", "UTC", 1);
  for (const std::string& variable : program.environment) ::putenv(::strdup(variable.c_str()));
  ::tzset();
  ::optind = 1;
  std::exit(program.main());
}

}  // namespace

std::string prepare_guests() {
  static const std::string problem = [] {
    if (::prctl(PR_SET_SYSCALL_USER_DISPATCH, PR_SYS_DISPATCH_OFF, 0, 0, 0) != 0) {
      return fmt::format("it needs the syscall user dispatch of Linux 5.11 or later: {}",
                         std::strerror(errno));
    }
    if (void* const vdso = ::dlopen("linux-vdso.so.1", RTLD_NOW | RTLD_NOLOAD)) {
      for (VdsoFunction& function : vdso_functions) function.address = ::dlsym(vdso, function.name);
    }
    find_sanitizer();
    return std::string();
  }();
  return problem;
}

void become_guest(int channel, const GuestProgram& program) {
  sim::is_guest_process = true;
  const framework::RealWorldGuard::Exemption exemption;
  const auto own = static_cast<unsigned>(channel);
  if (own > STDERR_FILENO + 1) ::close_range(STDERR_FILENO + 1, own - 1, 0);
  ::close_range(own + 1, ~0U, 0);
  ::prctl(PR_SET_PTRACER, PR_SET_PTRACER_ANY);  // Under a debugger, the kernel is not an ancestor.
  static std::array<char, BUFSIZ> output_buffer;
  ::__fpurge(stdin);
  ::__fpurge(stdout);
  std::setvbuf(stdout, output_buffer.data(), _IOLBF, output_buffer.size());
  make_vdso_use_system_calls();
  set_up_memory();
  const framework::DeathWatch watch({.progress = calls_reported,
                                     .hang_after = program.hang_after,
                                     .is_guest_process = true,
                                     .emulate = emulate_cycle_counter,
                                     .before_report = stop_dispatch,
                                     .report = report_death});
  ::prctl(PR_SET_TSC, PR_TSC_SIGSEGV);  // A virtual machine then switches processes more slowly.
  start_dispatch(channel);
  // This thread has the simulator's thread-local variables and a fiber's stack, so it ends here.
  pthread_t main_thread = {};
  CHECK(::pthread_create(&main_thread, nullptr, run_main, const_cast<GuestProgram*>(&program)) ==
        0);
  real_call({SYS_exit});
  UNREACHABLE();
}

}  // namespace perdure::posix
