#include "sim/tools/service_test/service_clock.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <string>

#include "sim/tools/service_test/network_thread.h"

// cmake/clock_library.cmake generates their definitions.
extern const unsigned char perdure_clock_library[];
extern const unsigned perdure_clock_library_size;

namespace perdure::sim::service_test {

using std::chrono::milliseconds;

Result<std::unique_ptr<ServiceClock>> ServiceClock::create() {
  std::unique_ptr<ServiceClock> clock(new ServiceClock());
  clock->library_ = net::Fd(::memfd_create("perdure-clock-library", MFD_CLOEXEC));
  clock->file_ = net::Fd(::memfd_create(std::string(mapping).c_str(), MFD_CLOEXEC));
  if (::write(clock->library_.get(), perdure_clock_library, perdure_clock_library_size) ==
          perdure_clock_library_size &&
      clock->map()) {
    return clock;
  }
  return fail(Code::failed,
              fmt::format("cannot create the service's clock: {}; pass --no-process-clock",
                          std::strerror(errno)));
}

Result<std::unique_ptr<ServiceClock>> ServiceClock::open(const std::string& path) {
  std::unique_ptr<ServiceClock> clock(new ServiceClock());
  clock->file_ = net::Fd(::open(path.c_str(), O_RDWR | O_CLOEXEC));
  if (clock->file_.open() && ::lseek(clock->file_.get(), 0, SEEK_END) != sizeof(ClockFile)) {
    return fail(Code::failed,
                fmt::format("--clock-file {} does not have {} bytes", path, sizeof(ClockFile)));
  }
  if (!clock->file_.open() || !clock->map()) {
    return fail(Code::failed,
                fmt::format("cannot open --clock-file {}: {}", path, std::strerror(errno)));
  }
  return clock;
}

bool ServiceClock::map() {
  if (::ftruncate(file_.get(), sizeof(ClockFile)) != 0) return false;
  void* const page =
      ::mmap(nullptr, sizeof(ClockFile), PROT_READ | PROT_WRITE, MAP_SHARED, file_.get(), 0);
  if (page != MAP_FAILED) shared_ = static_cast<ClockFile*>(page);
  return shared_ != nullptr;
}

ServiceClock::~ServiceClock() {
  if (shared_ != nullptr) ::munmap(const_cast<ClockFile*>(shared_), sizeof(ClockFile));
}

WallTime ServiceClock::now() const {
  const milliseconds standing(shared_->standing_ms), ahead(shared_->ahead_ms);
  return std::max(
      standing.count() != 0 ? WallTime(standing) : real_now() + milliseconds(shared_->shift_ms),
      WallTime(ahead));
}

void ServiceClock::hold_at(WallTime time) {
  shared_->standing_ms = time.time_since_epoch().count();
}

// A reader that has got ahead stops adding to its readings once the clock has passed it.
void ServiceClock::follow(WallTime simulated) {
  const milliseconds least(shared_->ahead_ms > shared_->standing_ms || !followed_ ? 1 : 0);
  hold_at(now() + std::max(simulated - followed_.value_or(simulated), least));
  followed_ = std::max(simulated, followed_.value_or(simulated));
}

void ServiceClock::tick() {
  CHECK(followed_.has_value());
  hold_at(now() + milliseconds(1));
}

void ServiceClock::release() {
  shared_->shift_ms = std::max(now() - real_now(), milliseconds(0)).count();
  shared_->standing_ms = 0;
  followed_.reset();
}

void ServiceClock::reset() {
  shared_->standing_ms = 0;
  shared_->shift_ms = 0;
  shared_->ahead_ms = 0;
  followed_.reset();
}

Process::Variables ServiceClock::variables() const {
  const auto path = [](const net::Fd& file) {
    return fmt::format("/proc/{}/fd/{}", ::getpid(), file.get());
  };
  const char* const preloaded = std::getenv("LD_PRELOAD");
  return {{"LD_PRELOAD", (preloaded ? std::string(preloaded) + ":" : "") + path(library_)},
          {"SIMULATED_CLOCK_FILE", path(file_)}};
}

}  // namespace perdure::sim::service_test
