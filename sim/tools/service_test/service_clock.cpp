#include "sim/tools/service_test/service_clock.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <string>

// cmake/clock_library.cmake generates their definitions.
extern const unsigned char perdure_clock_library[];
extern const unsigned perdure_clock_library_size;

namespace perdure::sim::service_test {

Result<std::unique_ptr<ServiceClock>> ServiceClock::create() {
  std::unique_ptr<ServiceClock> clock(new ServiceClock());
  clock->library_ = net::Fd(::memfd_create("perdure-clock-library", MFD_CLOEXEC));
  clock->shift_ = net::Fd(::memfd_create(std::string(mapping).c_str(), MFD_CLOEXEC));
  void* page = MAP_FAILED;
  if (::write(clock->library_.get(), perdure_clock_library, perdure_clock_library_size) ==
          perdure_clock_library_size &&
      ::ftruncate(clock->shift_.get(), sizeof(std::int64_t)) == 0) {
    page = ::mmap(nullptr, sizeof(std::int64_t), PROT_READ | PROT_WRITE, MAP_SHARED,
                  clock->shift_.get(), 0);
  }
  if (page == MAP_FAILED) {
    return fail(Code::failed,
                fmt::format("cannot create the service's clock: {}; pass --no-process-clock",
                            std::strerror(errno)));
  }
  clock->shift_ms_ = static_cast<std::int64_t*>(page);
  return clock;
}

ServiceClock::~ServiceClock() {
  if (shift_ms_ != nullptr) ::munmap(shift_ms_, sizeof(std::int64_t));
}

Process::Variables ServiceClock::variables() const {
  const auto path = [](const net::Fd& file) {
    return fmt::format("/proc/{}/fd/{}", ::getpid(), file.get());
  };
  const char* const preloaded = std::getenv("LD_PRELOAD");
  return {{"LD_PRELOAD", (preloaded ? std::string(preloaded) + ":" : "") + path(library_)},
          {"SIMULATED_CLOCK_FILE", path(shift_)}};
}

}  // namespace perdure::sim::service_test
