// The library that moves the wall clock of a service (../service_clock.h). It needs no particular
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

#include <cstdint>
#include <cstdlib>
#include <ctime>

#pragma weak dlvsym  // musl has none

namespace {

const volatile std::int64_t* shift_ms = nullptr;
int (*read_real_clock)(clockid_t, timespec*) = nullptr;

template <class Function>
Function* next_definition(const char* name, const char* version = nullptr) {
  void* found =
      version != nullptr && dlvsym != nullptr ? dlvsym(RTLD_NEXT, name, version) : nullptr;
  if (found == nullptr) found = dlsym(RTLD_NEXT, name);
  return reinterpret_cast<Function*>(found);
}

[[gnu::constructor]] void map_shift() {
  read_real_clock = next_definition<int(clockid_t, timespec*)>("clock_gettime");
  const char* const path = std::getenv("SIMULATED_CLOCK_FILE");
  const int file = path == nullptr ? -1 : open(path, O_RDONLY | O_CLOEXEC);
  if (file < 0) return;
  void* const page = mmap(nullptr, sizeof(std::int64_t), PROT_READ, MAP_SHARED, file, 0);
  if (page != MAP_FAILED) shift_ms = static_cast<std::int64_t*>(page);
  close(file);
}

timespec shifted(timespec time, int direction) {
  constexpr std::int64_t billion = 1'000'000'000;
  const std::int64_t ms = shift_ms == nullptr ? 0 : *shift_ms * direction;
  const std::int64_t nanos = billion + time.tv_nsec + ms % 1000 * 1'000'000;
  return {.tv_sec = time.tv_sec + (ms / 1000 + nanos / billion - 1), .tv_nsec = nanos % billion};
}

// The kernel compares a deadline with the real clock. A condition variable does not say which clock
// it uses, but only the wall clock has counted for decades.
timespec real_deadline(const timespec& deadline) {
  constexpr time_t year_2001 = 1'000'000'000;
  return deadline.tv_sec < year_2001 ? deadline : shifted(deadline, -1);
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const int result = read_real_clock != nullptr
                         ? read_real_clock(clock, time)
                         : static_cast<int>(syscall(SYS_clock_gettime, clock, time));
  const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  if (result == 0 && is_wall) *time = shifted(*time, 1);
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
