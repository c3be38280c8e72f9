#include "net/runner/overflow_report.h"

#include <unistd.h>

#include <mutex>
#include <string_view>

#include "host/signals.h"

namespace perdure::runner {
namespace {

thread_local const host::Scheduler* reported_scheduler = nullptr;
struct sigaction earlier_action = {};

void report_overflow(int signal, siginfo_t* info, void* context) {
  if (reported_scheduler != nullptr && host::is_stack_overflow(*info, context)) {
    for (const std::string_view part :
         {std::string_view("fiber '"), reported_scheduler->name_of(reported_scheduler->self()),
          std::string_view("' overflowed its stack; raise runner::Options::stack_bytes\n")}) {
      if (::write(STDERR_FILENO, part.data(), part.size()) < 0) break;
    }
  }
  if ((earlier_action.sa_flags & SA_SIGINFO) != 0)
    return earlier_action.sa_sigaction(signal, info, context);
  ::sigaction(signal, &earlier_action, nullptr);
  ::raise(signal);
}

}  // namespace

OverflowReport::OverflowReport(const host::Scheduler& scheduler) {
  reported_scheduler = &scheduler;
  host::ensure_signal_stack();
  static std::once_flag installed;  // Several threads may have a runner each.
  std::call_once(installed, [] {
    struct sigaction action = {};
    action.sa_sigaction = report_overflow;
    action.sa_flags = SA_SIGINFO | SA_ONSTACK;
    ::sigaction(SIGSEGV, &action, &earlier_action);
  });
}

OverflowReport::~OverflowReport() { reported_scheduler = nullptr; }

}  // namespace perdure::runner
