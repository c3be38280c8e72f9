#include "sim/framework/api/real_world.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/types.h>
#include <unistd.h>

#include <cstdarg>
#include <cstdio>
#include <ctime>

#include "engine/base/check.h"
#include "sim/framework/api/stack.h"

namespace perdure::framework {
namespace {

thread_local RealWorldGuard* active_guard = nullptr;

constexpr RealWorldGuard::Use reads_clock = {"real-clock", "reads the real clock", "io::Clock"};
constexpr RealWorldGuard::Use sleeps = {"real-clock", "sleeps in real time",
                                        "io::Fibers::sleep_until"};
constexpr RealWorldGuard::Use draws = {"real-randomness",
                                       "draws random numbers outside of the seed", "io::Random"};
constexpr RealWorldGuard::Use starts_thread = {"real-thread", "starts a thread", "io::Group"};

// Allocators read the clock to age their caches, and could not serve the report's allocations.
bool is_in_allocator(const void* address) {
  Dl_info found = {};
  if (::dladdr(address, &found) == 0 || found.dli_fname == nullptr) return false;
  const std::string_view path = found.dli_fname;
  const std::string_view file = path.substr(path.rfind('/') + 1);
  return file.starts_with("lib") && file.contains("malloc");
}

template <class Function>
Function* next_definition(const char* symbol) {
  void* const found = ::dlsym(RTLD_NEXT, symbol);
  CHECK(found != nullptr);  // The program must be linked dynamically.
  return reinterpret_cast<Function*>(found);
}

void notice_random_device(const char* path, const void* caller) {
  if (active_guard == nullptr || path == nullptr) return;
  const std::string_view name = path;
  if (name == "/dev/urandom" || name == "/dev/random") RealWorldGuard::notice(draws, name, caller);
}

}  // namespace

RealWorldGuard::RealWorldGuard(std::function<void(sim::Finding)> report)
    : report_(std::move(report)) {
  CHECK(active_guard == nullptr);
  active_guard = this;
}

RealWorldGuard::~RealWorldGuard() { active_guard = nullptr; }

RealWorldGuard::Exemption::Exemption() : suspended_(std::exchange(active_guard, nullptr)) {}

RealWorldGuard::Exemption::~Exemption() { active_guard = suspended_; }

void RealWorldGuard::notice(const Use& use, std::string_view function, const void* caller) {
  RealWorldGuard* const guard = active_guard;
  if (guard == nullptr || guard->allowed_.contains(function) || is_in_allocator(caller)) return;
  active_guard = nullptr;
  guard->report_(
      {.check = std::string(use.check),
       .subject = std::string(function),
       .detail = fmt::format("{} {}; use {} instead",
                             place_of(Stack::capture(reinterpret_cast<std::uintptr_t>(caller))),
                             use.does, use.advice)});
}

// Each replacement has a C++ name of its own and the symbol of the original, because the original's
// declaration differs between versions of the C library.
#define PERDURE_REPLACE(use, function, symbol, Return, parameters, arguments)                  \
  [[gnu::weak, gnu::visibility("default")]] Return replaced_##function parameters asm(symbol); \
  Return replaced_##function parameters {                                                      \
    static auto* const next = next_definition<Return parameters>(symbol);                      \
    use;                                                                                       \
    return next arguments;                                                                     \
  }
#define PERDURE_NOTICE(use, function, Return, parameters, arguments)                             \
  PERDURE_REPLACE(RealWorldGuard::notice(use, #function, __builtin_return_address(0)), function, \
                  #function, Return, parameters, arguments)

// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are types and parameter lists
PERDURE_NOTICE(reads_clock, clock_gettime, int, (clockid_t id, timespec* time), (id, time))
PERDURE_NOTICE(reads_clock, gettimeofday, int, (timeval * time, void* zone), (time, zone))
PERDURE_NOTICE(reads_clock, timespec_get, int, (timespec * time, int base), (time, base))
PERDURE_NOTICE(reads_clock, time, time_t, (time_t* time), (time))
PERDURE_NOTICE(reads_clock, clock, clock_t, (), ())
PERDURE_NOTICE(sleeps, nanosleep, int, (const timespec* span, timespec* left), (span, left))
PERDURE_NOTICE(sleeps, clock_nanosleep, int,
               (clockid_t id, int flags, const timespec* span, timespec* left),
               (id, flags, span, left))
PERDURE_NOTICE(sleeps, usleep, int, (useconds_t span), (span))
PERDURE_NOTICE(sleeps, sleep, unsigned, (unsigned seconds), (seconds))
PERDURE_NOTICE(draws, getrandom, ssize_t, (void* bytes, size_t size, unsigned flags),
               (bytes, size, flags))
PERDURE_NOTICE(draws, getentropy, int, (void* bytes, size_t size), (bytes, size))
PERDURE_NOTICE(draws, arc4random, std::uint32_t, (), ())
PERDURE_NOTICE(draws, arc4random_uniform, std::uint32_t, (std::uint32_t bound), (bound))
PERDURE_NOTICE(draws, arc4random_buf, void, (void* bytes, size_t size), (bytes, size))
// The state of these four lasts from one seed to the next.
PERDURE_NOTICE(draws, rand, int, (), ())
PERDURE_NOTICE(draws, random, long, (), ())
PERDURE_NOTICE(draws, drand48, double, (), ())
PERDURE_NOTICE(draws, lrand48, long, (), ())
PERDURE_NOTICE(starts_thread, pthread_create, int,
               (pthread_t * thread, const pthread_attr_t* attributes, void* (*body)(void*),
                void* argument),
               (thread, attributes, body, argument))
PERDURE_REPLACE(notice_random_device(path, __builtin_return_address(0)), fopen, "fopen", std::FILE*,
                (const char* path, const char* mode), (path, mode))
PERDURE_REPLACE(notice_random_device(path, __builtin_return_address(0)), fopen64, "fopen64",
                std::FILE*, (const char* path, const char* mode), (path, mode))
// NOLINTEND(bugprone-macro-parentheses)

// libstdc++ uses an instruction of the processor here, and no function of the C library. A guest
// process of Perdure::posix can simulate only a system call.
[[gnu::weak, gnu::visibility("default")]] unsigned replaced_random_device(void* device) asm(
    "_ZNSt13random_device9_M_getvalEv");
unsigned replaced_random_device(void* /*device*/) {
  RealWorldGuard::notice(draws, "std::random_device", __builtin_return_address(0));
  unsigned value = 0;
  CHECK(::syscall(SYS_getrandom, &value, sizeof value, 0) == sizeof value);
  return value;
}

[[gnu::weak, gnu::visibility("default")]] int replaced_open(const char* path, int flags,
                                                            ...) asm("open");
int replaced_open(const char* path, int flags, ...) {
  static auto* const next = next_definition<int(const char*, int, ...)>("open");
  notice_random_device(path, __builtin_return_address(0));
  if ((flags & O_CREAT) == 0 && (flags & O_TMPFILE) != O_TMPFILE) return next(path, flags);
  std::va_list rest;
  va_start(rest, flags);
  const auto mode = va_arg(rest, mode_t);
  va_end(rest);
  return next(path, flags, mode);
}

}  // namespace perdure::framework
