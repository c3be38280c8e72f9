// The system calls that a guest handles itself. How often an allocator or a sanitizer makes them
// depends on the state that the guest has inherited, so they must not influence the simulation.
#include <link.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <ctime>
#include <optional>
#include <span>
#include <utility>

#include "host/sanitizer.h"
#include "sim/posix/guest/guest.h"

namespace perdure::posix {
namespace {

constexpr std::int64_t nanoseconds_per_second = 1'000'000'000;
constexpr std::uint32_t clock_reads_max = 100;  // in a row, before time must pass

Address sanitizer_begin = 0, sanitizer_end = 0;  // its code
Address next_anonymous = anonymous_range;

template <class T>
T* pointer_in(long argument) {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): an argument of a system call
  return reinterpret_cast<T*>(argument);
}

long take_anonymous_range(long bytes) {
  const std::size_t size = whole_pages(static_cast<std::size_t>(bytes));
  if (size > file_range - next_anonymous) next_anonymous = anonymous_range;
  return static_cast<long>(std::exchange(next_anonymous, next_anonymous + size));
}

std::optional<long> manage_memory(SystemCall call) {
  auto& [address, bytes, third, flags, target, unused] = call.arguments;
  const auto begin = static_cast<Address>(address);
  if (begin >= file_range && begin < end_of_ranges) return std::nullopt;
  if (call.number == SYS_mmap) {
    if ((flags & MAP_ANONYMOUS) == 0) return std::nullopt;
    if (address == 0) address = take_anonymous_range(bytes);
  }
  if (call.number == SYS_mremap && flags == MREMAP_MAYMOVE && third > bytes) {
    flags |= MREMAP_FIXED;
    target = take_anonymous_range(third);
  }
  return real_call(call);
}

long read_clock(const SystemCall& call) {
  const Command& clocks = current_command();
  const auto [first, second] = std::pair(call.arguments[0], call.arguments[1]);
  if (call.number == SYS_time) {
    const long seconds = clocks.real_ns / nanoseconds_per_second;
    if (first != 0) *pointer_in<time_t>(first) = seconds;
    return seconds;
  }
  if (call.number == SYS_gettimeofday) {
    if (first != 0) {
      *pointer_in<timeval>(first) = {.tv_sec = clocks.real_ns / nanoseconds_per_second,
                                     .tv_usec = clocks.real_ns % nanoseconds_per_second / 1000};
    }
    if (second != 0) *pointer_in<struct timezone>(second) = {};
    return 0;
  }
  const auto clock = static_cast<clockid_t>(first);
  if (clock > CLOCK_TAI) return -EINVAL;
  if (second == 0) return -EFAULT;
  const bool is_real =
      clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE || clock == CLOCK_TAI;
  const std::int64_t now = is_real ? clocks.real_ns : clocks.monotonic_ns;
  *pointer_in<timespec>(second) = {.tv_sec = now / nanoseconds_per_second,
                                   .tv_nsec = now % nanoseconds_per_second};
  return 0;
}

// No signal is ever delivered, and SIGSYS must stay unblocked.
long change_signal_mask(long how, const std::uint64_t* wanted, std::uint64_t* earlier) {
  std::uint64_t& mask = current_command().thread.signal_mask;
  const std::uint64_t before = mask;
  if (wanted != nullptr) {
    if (how < SIG_BLOCK || how > SIG_SETMASK) return -EINVAL;
    mask = how == SIG_BLOCK ? mask | *wanted : how == SIG_UNBLOCK ? mask & ~*wanted : *wanted;
  }
  if (earlier != nullptr) *earlier = before;
  return 0;
}

bool is_spinning_on_clock() {
  static std::uint64_t calls = 0;
  static std::uint32_t reads = 0;
  if (std::exchange(calls, calls_reported()) != calls_reported()) reads = 0;
  return ++reads > clock_reads_max;
}

std::optional<long> result_of_local(SystemCall& call, Address instruction) {
  const auto& arguments = call.arguments;
  switch (call.number) {
    case SYS_gettid: return current_command().thread.id;
    case SYS_rt_sigprocmask:
      return change_signal_mask(static_cast<int>(arguments[0]),
                                pointer_in<std::uint64_t>(arguments[1]),
                                pointer_in<std::uint64_t>(arguments[2]));
    case SYS_futex:
    case SYS_sched_yield:
    case SYS_nanosleep: return std::nullopt;  // A sanitizer waits for other threads too.
    default: break;
  }
  if (instruction >= sanitizer_begin && instruction < sanitizer_end) return real_call(call);
  switch (call.number) {
    case SYS_mincore: return real_call(call);
    case SYS_brk:
    case SYS_mmap:
    case SYS_munmap:
    case SYS_mremap:
    case SYS_mprotect:
    case SYS_madvise:
    case SYS_msync: return manage_memory(call);
    case SYS_time:
    case SYS_gettimeofday:
    case SYS_clock_gettime: {
      const long result = read_clock(call);
      if (!is_spinning_on_clock()) return result;
      call = {call_wait_for_clock, {result}};
      return std::nullopt;
    }
    default: return std::nullopt;
  }
}

}  // namespace

bool handle_locally(SystemCall& call, Address instruction, long& result) {
  const std::optional<long> local = result_of_local(call, instruction);
  result = local.value_or(0);
  return local.has_value();
}

// The counter runs at 1 GHz, and never gives the same value twice.
bool emulate_cycle_counter(void* context) {
  constexpr std::string_view rdtsc = "\x0f\x31", rdtscp = "\x0f\x01\xf9";
  static std::int64_t cycles = 0;
  greg_t* const registers = static_cast<ucontext_t*>(context)->uc_mcontext.gregs;
  const char* const code = pointer_in<const char>(registers[REG_RIP]);
  const bool has_processor_id = std::strncmp(code, rdtscp.data(), rdtscp.size()) == 0;
  if (!has_processor_id && std::strncmp(code, rdtsc.data(), rdtsc.size()) != 0) return false;
  cycles = std::max(cycles + 100, current_command().monotonic_ns);
  registers[REG_RAX] = cycles & 0xffffffff;
  registers[REG_RDX] = cycles >> 32;
  if (has_processor_id) registers[REG_RCX] = 0;
  registers[REG_RIP] += std::ssize(has_processor_id ? rdtscp : rdtsc);
  return true;
}

void find_sanitizer() {
  if (!host::has_address_sanitizer()) return;
  const auto find = [](dl_phdr_info* object, std::size_t /*size*/, void* /*data*/) {
    const auto known = reinterpret_cast<Address>(&__asan_unpoison_memory_region);
    for (const ElfW(Phdr) & segment : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
      const Address begin = object->dlpi_addr + segment.p_vaddr;
      if (segment.p_type != PT_LOAD || known < begin || known >= begin + segment.p_memsz) continue;
      sanitizer_begin = begin;
      sanitizer_end = begin + segment.p_memsz;
    }
    return 0;
  };
  ::dl_iterate_phdr(find, nullptr);
}

}  // namespace perdure::posix
