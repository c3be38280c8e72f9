// The library that moves the wall clock of a service (../clock_file.h). It needs no particular
// version of the C library.
//
// time() stays real, because TLS libraries check the validity of certificates with it.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <ctime>

#include "sim/tools/service_test/clock_file.h"

#pragma weak dlvsym  // musl has none

namespace {

using perdure::sim::service_test::ClockFile;

constexpr std::int64_t million = 1'000'000;

volatile ClockFile* shared = nullptr;
std::atomic<std::int64_t> last_us, equal_readings;
int (*read_real_clock)(clockid_t, timespec*) = nullptr;

template <class Function>
Function* next_definition(const char* name, const char* version = nullptr) {
  void* found =
      version != nullptr && dlvsym != nullptr ? dlvsym(RTLD_NEXT, name, version) : nullptr;
  if (found == nullptr) found = dlsym(RTLD_NEXT, name);
  return reinterpret_cast<Function*>(found);
}

[[gnu::constructor]] void map_clock_file() {
  read_real_clock = next_definition<int(clockid_t, timespec*)>("clock_gettime");
  const char* const path = std::getenv("SIMULATED_CLOCK_FILE");
  const int file = path == nullptr ? -1 : open(path, O_RDWR | O_CLOEXEC);
  if (file < 0) return;
  void* const page = mmap(nullptr, sizeof(ClockFile), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (page != MAP_FAILED) shared = static_cast<ClockFile*>(page);
  close(file);
}

std::int64_t micros_of(const timespec& time) { return time.tv_sec * million + time.tv_nsec / 1000; }

timespec timespec_of(std::int64_t micros) {
  return {.tv_sec = micros / million, .tv_nsec = micros % million * 1000};
}

// The first readings of one millisecond differ, for code that divides by an elapsed time.
std::int64_t service_micros(const timespec& real) {
  const std::int64_t standing_ms = shared->standing_ms;
  const std::int64_t base =
      standing_ms != 0 ? standing_ms * 1000 : micros_of(real) + shared->shift_ms * 1000;
  std::int64_t last = last_us, next = 0;
  if (base > last) equal_readings = 0;
  const bool spins = ++equal_readings > 10'000;
  do {
    next = base > last ? base : spins || last % 1000 != 999 ? last + 1 : last;
  } while (!last_us.compare_exchange_weak(last, next));
  if (next / 1000 > base / 1000) shared->ahead_ms = next / 1000;
  return next;
}

// The kernel compares a deadline with the real clock. A condition variable does not say which clock
// it uses, but only the wall clock has counted for decades.
timespec real_deadline(const timespec& deadline) {
  constexpr time_t year_2001 = 1'000'000'000, never = 1'000'000'000'000;
  timespec real = {};
  if (shared == nullptr || deadline.tv_sec < year_2001 || deadline.tv_sec > never ||
      read_real_clock(CLOCK_REALTIME, &real) != 0) {
    return deadline;
  }
  return timespec_of(micros_of(real) + micros_of(deadline) - service_micros(real));
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const int result = read_real_clock != nullptr
                         ? read_real_clock(clock, time)
                         : static_cast<int>(syscall(SYS_clock_gettime, clock, time));
  const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  if (result == 0 && is_wall && shared != nullptr) *time = timespec_of(service_micros(*time));
  return result;
}

int gettimeofday(timeval* time, void* zone) noexcept {
  if (zone != nullptr) syscall(SYS_gettimeofday, nullptr, zone);
  timespec now = {};
  const int result = clock_gettime(CLOCK_REALTIME, &now);
  *time = {.tv_sec = now.tv_sec, .tv_usec = now.tv_nsec / 1000};
  return result;
}

int sem_timedwait(sem_t* semaphore, const timespec* deadline) {
  static auto* const wait = next_definition<int(sem_t*, const timespec*)>("sem_timedwait");
  const timespec real = real_deadline(*deadline);
  return wait(semaphore, &real);
}

int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const timespec* deadline) {
  static auto* const wait =
      next_definition<int(pthread_cond_t*, pthread_mutex_t*, const timespec*)>(
          "pthread_cond_timedwait", "GLIBC_2.3.2");
  const timespec real = real_deadline(*deadline);
  return wait(condition, mutex, &real);
}

}  // extern "C"
