// dlsym for the statically linked simulator.
//
// sim/perdure/rocks/symbols.cpp replaces functions of RocksDB and of the C library, and finds the
// originals with dlsym(RTLD_NEXT). A static program has no next library, so the originals have
// second names there: glibc defines its own, and packaging/portable.py adds RocksDB's.
#include <dlfcn.h>

#include <array>
#include <string_view>

extern "C" {

// Only the addresses are used, so the types do not matter.
void __malloc_usable_size();
void __pthread_cond_wait();
void __pthread_cond_timedwait();
void original_ZN7rocksdb6DBImpl19GenerateDbSessionIdB5cxx11EPNS_3EnvE();
void original_ZN7rocksdb6DBImpl26StartPeriodicTaskSchedulerEv();
void original_ZN7rocksdb6Random14GetTLSInstanceEv();

void* __wrap_dlsym(void* library, const char* name) {
  struct Original {
    std::string_view name;
    void (*function)();
  };
  static constexpr auto originals = std::to_array<Original>({
      {"malloc_usable_size", __malloc_usable_size},
      {"pthread_cond_wait", __pthread_cond_wait},
      {"pthread_cond_timedwait", __pthread_cond_timedwait},
      {"_ZN7rocksdb6DBImpl19GenerateDbSessionIdB5cxx11EPNS_3EnvE",
       original_ZN7rocksdb6DBImpl19GenerateDbSessionIdB5cxx11EPNS_3EnvE},
      {"_ZN7rocksdb6DBImpl26StartPeriodicTaskSchedulerEv",
       original_ZN7rocksdb6DBImpl26StartPeriodicTaskSchedulerEv},
      {"_ZN7rocksdb6Random14GetTLSInstanceEv", original_ZN7rocksdb6Random14GetTLSInstanceEv},
  });
  for (const Original& original : originals) {
    if (library == RTLD_NEXT && original.name == name) {
      return reinterpret_cast<void*>(original.function);
    }
  }
  return nullptr;
}

void* __wrap_dlvsym(void* library, const char* name, const char* /*version*/) {
  return __wrap_dlsym(library, name);
}
}
