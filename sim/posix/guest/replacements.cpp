// The few library functions that a guest needs changed. The program defines them itself, so that
// calls from its shared libraries arrive here too. Outside of a guest they only pass the call on.
#include <arpa/inet.h>
#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>

#include "engine/base/check.h"
#include "sim/framework/world/guest_process.h"
#include "sim/posix/guest/guest.h"

namespace perdure::posix {
namespace {

// `cached` has no guard, because the first call may come before any constructor has run.
template <class Function>
Function* original(Function*& cached, const char* symbol) {
  if (cached == nullptr) cached = reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, symbol));
  CHECK(cached != nullptr);
  return cached;
}

// Returns 0 or an error of getaddrinfo(). The C library then only has to parse the address.
int replace_by_address(std::string& name) {
  in_addr address = {};
  if (::inet_aton(name.c_str(), &address) != 0) return 0;
  const long found = real_call({call_resolve_name, {reinterpret_cast<long>(name.c_str())}});
  if (found < 0) return found == -EAGAIN ? EAI_AGAIN : EAI_NONAME;
  address.s_addr = static_cast<in_addr_t>(found);
  name = ::inet_ntoa(address);
  return 0;
}

}  // namespace

// A lock that is free needs no system call, but another thread could run just before or after it.
#define PERDURE_LOCK_FUNCTION(function, before, after)                               \
  [[gnu::visibility("default")]] int replaced_##function(void* lock) asm(#function); \
  int replaced_##function(void* lock) {                                              \
    static int (*next)(void*) = nullptr;                                             \
    if (before) maybe_switch_threads();                                              \
    const int result = original(next, #function)(lock);                              \
    if (after) maybe_switch_threads();                                               \
    return result;                                                                   \
  }
PERDURE_LOCK_FUNCTION(pthread_mutex_lock, true, false)
PERDURE_LOCK_FUNCTION(pthread_mutex_trylock, true, false)
PERDURE_LOCK_FUNCTION(pthread_mutex_unlock, false, true)
PERDURE_LOCK_FUNCTION(pthread_rwlock_rdlock, true, false)
PERDURE_LOCK_FUNCTION(pthread_rwlock_wrlock, true, false)
PERDURE_LOCK_FUNCTION(pthread_rwlock_unlock, false, true)

[[gnu::visibility("default")]] int replaced_spin_lock(pthread_spinlock_t* lock) asm(
    "pthread_spin_lock");
int replaced_spin_lock(pthread_spinlock_t* lock) {
  maybe_switch_threads();
  while (::pthread_spin_trylock(lock) != 0) ::sched_yield();
  return 0;
}

[[gnu::visibility("default")]] int replaced_cond_wait(void* condition,
                                                      void* mutex) asm("pthread_cond_wait");
int replaced_cond_wait(void* condition, void* mutex) {
  if (sim::is_guest_process && std::exchange(current_command().wakes_spuriously, false)) {
    const int error = replaced_pthread_mutex_unlock(mutex);
    return error != 0 ? error : replaced_pthread_mutex_lock(mutex);
  }
  // Without a version, dlsym() may return a function for an older layout of the condition.
  static auto* const next = reinterpret_cast<decltype(&replaced_cond_wait)>(
      ::dlvsym(RTLD_NEXT, "pthread_cond_wait", "GLIBC_2.3.2"));
  return next(condition, mutex);
}

[[gnu::visibility("default")]] int replaced_getaddrinfo(const char* node, const char* service,
                                                        const addrinfo* hints,
                                                        addrinfo** found) asm("getaddrinfo");
int replaced_getaddrinfo(const char* node, const char* service, const addrinfo* hints,
                         addrinfo** found) {
  static decltype(&replaced_getaddrinfo) next = nullptr;
  original(next, "getaddrinfo");
  if (!sim::is_guest_process) return next(node, service, hints, found);
  addrinfo wanted = hints != nullptr ? *hints : addrinfo();
  std::string name = node != nullptr ? node : "";
  if (node != nullptr && (wanted.ai_flags & AI_NUMERICHOST) == 0) {
    if (const int error = replace_by_address(name); error != 0) return error;
  }
  // With one result, the C library does not probe the routes in order to sort them.
  wanted.ai_flags = (wanted.ai_flags | AI_NUMERICHOST) & ~AI_ADDRCONFIG;
  if (wanted.ai_family == AF_UNSPEC) wanted.ai_family = AF_INET;
  if (wanted.ai_socktype == 0) wanted.ai_socktype = SOCK_STREAM;
  return next(node != nullptr ? name.c_str() : nullptr, service, &wanted, found);
}

[[gnu::visibility("default")]] hostent* replaced_gethostbyname(const char* node) asm(
    "gethostbyname");
hostent* replaced_gethostbyname(const char* node) {
  static decltype(&replaced_gethostbyname) next = nullptr;
  std::string name = node;
  const int error = sim::is_guest_process ? replace_by_address(name) : 0;
  if (error == 0) return original(next, "gethostbyname")(name.c_str());
  h_errno = error == EAI_AGAIN ? TRY_AGAIN : HOST_NOT_FOUND;
  return nullptr;
}

// AddressSanitizer calls these. Its leak check would trace the threads, which Linux does not know.
[[gnu::weak, gnu::visibility("default")]] int has_no_leak_check() asm("__lsan_is_turned_off");
int has_no_leak_check() { return sim::is_guest_process ? 1 : 0; }
[[gnu::weak, gnu::visibility("default")]] void before_sanitizer_report() asm("__asan_on_error");
void before_sanitizer_report() { stop_dispatch(); }

// A report of UndefinedBehaviorSanitizer would otherwise only end the guest with a status of 1.
[[gnu::weak]] void get_ubsan_report(const char** kind, const char** message, const char** file,
                                    unsigned* line, unsigned* column,
                                    char** address) asm("__ubsan_get_current_report_data");
[[gnu::weak, gnu::visibility("default")]] void on_ubsan_report() asm("__ubsan_on_report");
void on_ubsan_report() {
  if (!sim::is_guest_process) return;
  std::array<const char*, 3> texts = {};
  std::array<unsigned, 2> position = {};
  char* address = nullptr;
  get_ubsan_report(texts.data(), &texts[1], &texts[2], position.data(), &position[1], &address);
  std::fprintf(stderr, "\nundefined behaviour: %s\n", texts[1]);
  std::abort();
}

}  // namespace perdure::posix
