#include "sim/framework/cli/interruption.h"

#include <sys/mman.h>

#include <atomic>
#include <csignal>
#include <new>

#include "engine/base/check.h"

namespace perdure::sim::cli {
namespace {

std::atomic<int>*& caught_signal() {
  static std::atomic<int>* shared = nullptr;
  return shared;
}

}  // namespace

void catch_interruptions() {
  void* const memory = ::mmap(nullptr, sizeof(std::atomic<int>), PROT_READ | PROT_WRITE,
                              MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  CHECK(memory != MAP_FAILED);
  caught_signal() = new (memory) std::atomic<int>(0);
  struct sigaction action = {};
  action.sa_handler = [](int signal) { caught_signal()->store(signal); };
  action.sa_flags = SA_RESTART | static_cast<int>(SA_RESETHAND);
  for (const int signal : {SIGINT, SIGTERM}) ::sigaction(signal, &action, nullptr);
}

int interruption() { return caught_signal() == nullptr ? 0 : caught_signal()->load(); }

}  // namespace perdure::sim::cli
