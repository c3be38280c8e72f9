// What a process asks about itself and its machine, and signals, of which none is ever delivered.
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/times.h>
#include <sys/utsname.h>

#include <algorithm>
#include <csignal>

#include "sim/posix/kernel/calls.h"
#include "sim/posix/kernel/devices.h"

namespace perdure::posix {
namespace {

constexpr std::size_t thread_name_bytes = 16;

class SignalSource final : public Description {
 public:
  using Description::Description;

  std::string read(Thread& thread, std::size_t /*bytes_max*/, int /*message_flags*/) override {
    await(thread, POLLIN, 0);
    UNREACHABLE();
  }
  std::uint32_t readiness() const override { return 0; }
};

void change_signal_action(Thread& thread, int signal, Address wanted, Address earlier) {
  fail_if(signal < 1 || signal >= NSIG || (wanted != 0 && (signal == SIGKILL || signal == SIGSTOP)),
          EINVAL);
  auto& action = thread.process.signal_actions[signal];
  const auto before = action;
  if (wanted != 0) action = thread.guest.read<std::remove_reference_t<decltype(action)>>(wanted);
  if (earlier != 0) thread.guest.write(earlier, before);
}

void describe_system(Thread& thread, Address into) {
  utsname system = {};
  const auto set = [](auto& field, std::string_view text) {
    text.copy(std::data(field), sizeof field - 1);
  };
  set(system.sysname, "Linux");
  set(system.nodename, thread.machine.host.name());
  set(system.release, "5.15.0");
  set(system.version, "simulated");
  set(system.machine, "x86_64");
  thread.guest.write(into, system);
}

// A new limit has no effect.
void get_limit(Thread& thread, int /*process*/, int resource, Address /*wanted*/, Address into) {
  const rlim_t limit = resource == RLIMIT_NOFILE  ? Descriptors::count_max
                       : resource == RLIMIT_STACK ? rlim_t{8} << 20
                                                  : RLIM_INFINITY;
  if (into != 0) thread.guest.write(into, rlimit{.rlim_cur = limit, .rlim_max = limit});
}

void control_process(Thread& thread, int option, Address argument) {
  switch (option) {
    case PR_SET_NAME:
      thread.name = thread.guest.read_text(argument, page_bytes).substr(0, thread_name_bytes - 1);
      return;
    case PR_GET_NAME: return thread.guest.write_bytes(argument, thread.name + '\0');
    case PR_SET_DUMPABLE:
    case PR_SET_TIMERSLACK:
    case PR_SET_THP_DISABLE: return;
    case PR_CAPBSET_READ:
    case PR_SET_VMA: throw CallFailed{EINVAL};
    default: throw CallUnsupported{fmt::format("the option {}", option)};
  }
}

void add_signal_calls(CallTable& table) {
  table.add(SYS_rt_sigaction, change_signal_action);
  table.add(SYS_tgkill, [](Thread& thread, int /*process*/, int id, int signal) {
    if (signal != 0) throw CallUnsupported{"any signal but SIGABRT"};
    fail_if(std::ranges::none_of(thread.process.threads,
                                 [id](const Thread& each) { return each.state.id == id; }),
            ESRCH);
  });
  table.add(SYS_sigaltstack, [](Thread& thread, Address /*wanted*/, Address earlier) {
    if (earlier != 0) thread.guest.write(earlier, stack_t{.ss_flags = SS_DISABLE});
  });
  table.add(SYS_rt_sigpending,
            [](Thread& thread, Address into) { thread.guest.write(into, std::uint64_t{0}); });
  for (const long number : {SYS_pause, SYS_rt_sigsuspend})
    table.add(number, [](Thread& thread) { thread.sleep_until(io::never); });
  table.add(SYS_rt_sigtimedwait,
            [](Thread& thread, Address /*set*/, Address /*info*/, Address timeout) {
              thread.sleep_until(read_deadline(thread, timeout));
              return -EAGAIN;
            });
  table.add(SYS_signalfd4, [](Thread& thread, int descriptor, Address /*set*/,
                              std::size_t /*bytes*/, int flags) {
    if (descriptor >= 0) return descriptor;
    return thread.descriptors.add(std::make_shared<SignalSource>(flags & O_NONBLOCK), flags);
  });
}

}  // namespace

void add_system_calls(CallTable& table) {
  add_signal_calls(table);
  table.add(SYS_getpid, [](Thread& thread) { return thread.process.id; });
  table.add_constant({SYS_getppid}, 1);
  table.add_constant({SYS_getuid, SYS_geteuid, SYS_getgid, SYS_getegid}, 1000);
  table.add(SYS_umask, [](Thread& thread, mode_t mask) {
    return std::exchange(thread.process.creation_mask, mask & 0777);
  });
  table.add(SYS_uname, describe_system);
  table.add(SYS_prlimit64, get_limit);
  table.add(SYS_prctl, control_process);
  table.add(SYS_getrandom, [](Thread& thread, Address address, std::size_t bytes) {
    const Buffers into(thread.guest, address, bytes);
    return into.scatter(open_device("/dev/urandom", O_RDONLY)->read(thread, into.size(), 0));
  });
  table.add(SYS_getrusage,
            [](Thread& thread, int /*who*/, Address into) { thread.guest.write(into, rusage()); });
  table.add(SYS_times, [](Thread& thread, Address into) {
    if (into != 0) thread.guest.write(into, tms());
    return thread.machine.monotonic_ns() / 10'000'000;
  });
  table.add(SYS_sysinfo, [](Thread& thread, Address into) {
    struct sysinfo system = {};
    system.totalram = system.freeram = std::uint64_t{8} << 30;
    system.mem_unit = 1;
    thread.guest.write(into, system);
  });
}

}  // namespace perdure::posix
