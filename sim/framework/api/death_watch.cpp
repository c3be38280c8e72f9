#include "sim/framework/api/death_watch.h"

#include <cxxabi.h>
#include <sys/single_threaded.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <exception>
#include <typeinfo>
#include <utility>

#include "engine/base/check.h"
#include "host/sanitizer.h"
#include "host/signals.h"

namespace perdure::framework {
namespace {

constexpr int tick_signal = SIGURG;  // Debuggers pass it on without stopping.
constexpr std::array watched_signals = {SIGABRT, SIGSEGV, SIGBUS, SIGILL, SIGFPE, tick_signal};
constexpr Duration tick_period = std::chrono::milliseconds(100);

// It counts the ticks of one clock during which the code has made no progress.
struct Ticker {
  timer_t timer = {};
  std::uint64_t progress = 0;
  std::int64_t stalled_ticks = 0;

  void start(clockid_t clock);
  std::int64_t tick(std::uint64_t now) {
    stalled_ticks = now != 0 && std::exchange(progress, now) == now ? stalled_ticks + 1 : 0;
    return stalled_ticks;
  }
};

struct WatchState {
  DeathWatch::Options options;
  bool is_active = false;
  pid_t owner_of_timers = 0;
  Ticker processor, wall;
  std::array<struct sigaction, watched_signals.size()> earlier_actions = {};
  std::terminate_handler earlier_terminate = nullptr;
};

// It outlives the destructors of static variables, which may crash too.
WatchState& watch_state() {
  static auto* const state = new WatchState();
  return *state;
}

void Ticker::start(clockid_t clock) {
  *this = {};
  sigevent event = {};
  event.sigev_notify = SIGEV_THREAD_ID;
  event.sigev_signo = tick_signal;
  event.sigev_value.sival_ptr = this;
  event._sigev_un._tid = ::gettid();
  CHECK(::timer_create(clock, &event, &timer) == 0);
  constexpr timespec period = {.tv_sec = 0, .tv_nsec = tick_period.count()};
  constexpr itimerspec periodic = {.it_interval = period, .it_value = period};
  CHECK(::timer_settime(timer, 0, &periodic, nullptr) == 0);
}

void stop_watching() {
  WatchState& state = watch_state();
  if (!std::exchange(state.is_active, false)) return;
  if (std::exchange(state.owner_of_timers, 0) == ::getpid()) {
    ::timer_delete(state.processor.timer);
    if (!state.options.is_guest_process) ::timer_delete(state.wall.timer);
  }
  for (std::size_t i = 0; i < watched_signals.size(); ++i)
    ::sigaction(watched_signals.at(i), &state.earlier_actions.at(i), nullptr);
  std::set_terminate(state.earlier_terminate);
}

// `context` is that of a signal handler, or null. `describe` completes the death.
template <class Describe>
void report_death(Death::Cause cause, const void* context, const Describe& describe) {
  const DeathWatch::Options& options = watch_state().options;
  if (options.before_report) options.before_report();
  stop_watching();
  static Death death;  // The stack may be almost full.
  death.cause = cause;
  death.stack = context != nullptr ? Stack::capture_interrupted(context) : Stack::capture();
  describe(death);
  options.report(death);
}

template <class... Arguments>
void set_message(Death& death, const char* format, Arguments... arguments) {
  std::snprintf(death.message.data(), death.message.size(), format, arguments...);
}

void on_tick(const siginfo_t& info, const void* context) {
  WatchState& state = watch_state();
  if (info.si_code != SI_TIMER) return;
  const std::uint64_t progress = state.options.progress();
  if (info.si_value.sival_ptr == &state.processor) {
    if (state.processor.tick(progress) * tick_period < state.options.hang_after) return;
    report_death(Death::Cause::hang, context, [&](Death& death) {
      set_message(death, "%g s", std::chrono::duration<double>(state.options.hang_after).count());
    });
  } else {
    // No other thread exists that could end the wait.
    const bool is_blocked = __libc_single_threaded != 0 && host::is_in_futex_wait(context);
    if (state.wall.tick(is_blocked ? progress : 0) == 0) return;
    report_death(Death::Cause::blocked, context, [](Death& /*death*/) {});
  }
  std::abort();
}

void on_signal(int signal, siginfo_t* info, void* context) {
  if (signal == tick_signal) return on_tick(*info, context);
  const auto& emulate = watch_state().options.emulate;
  if (signal == SIGSEGV && info->si_code == SI_KERNEL && emulate && emulate(context)) return;
  const bool is_overflow = host::is_stack_overflow(*info, context);
  report_death(is_overflow ? Death::Cause::overflow : Death::Cause::signal, context,
               [&](Death& death) {
                 death.signal = signal;
                 death.address = reinterpret_cast<std::uintptr_t>(info->si_addr);
                 if (is_overflow && !watch_state().options.is_guest_process)
                   set_message(death, "%s", "if it needs more, raise Scenario::stack_bytes");
               });
  ::raise(signal);
}

void describe_exception(Death& death) {
  const std::type_info* const type = abi::__cxa_current_exception_type();
  if (type == nullptr) return set_message(death, "%s", "std::terminate() was called");
  const char* const plain = abi::__cxa_demangle(type->name(), nullptr, nullptr, nullptr);
  const char* const name = plain != nullptr ? plain : type->name();
  try {
    throw;
  } catch (const std::exception& error) {
    set_message(death, "uncaught %s: %s", name, error.what());
  } catch (...) {
    set_message(death, "uncaught %s", name);
  }
}

void on_terminate() {
  report_death(Death::Cause::exception, nullptr, describe_exception);
  std::abort();
}

void on_sanitizer_report() {
  if (!watch_state().is_active) return;
  report_death(Death::Cause::sanitizer, nullptr, [](Death& death) {
    const char* const kind = host::has_address_sanitizer() ? __asan_get_report_description() : "";
    set_message(death, "%s", kind != nullptr && *kind != '\0' ? kind : "an error");
  });
  std::abort();
}

void on_exit_call() {
  if (!watch_state().is_active || watch_state().options.is_guest_process) return;
  report_death(Death::Cause::exit, nullptr, [](Death& /*death*/) {});
  std::abort();
}

}  // namespace

DeathWatch::DeathWatch(Options options) {
  stop_watching();
  WatchState& state = watch_state();
  [[maybe_unused]] static const bool is_prepared = [] {
    (void)Stack::capture();
    if (__sanitizer_set_death_callback != nullptr)
      __sanitizer_set_death_callback(on_sanitizer_report);
    return std::atexit(on_exit_call) == 0;
  }();
  state.options = std::move(options);
  state.is_active = true;
  host::ensure_signal_stack();
  struct sigaction action = {};
  action.sa_sigaction = on_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_RESTART;
  for (std::size_t i = 0; i < watched_signals.size(); ++i)
    ::sigaction(watched_signals.at(i), &action, &state.earlier_actions.at(i));
  state.earlier_terminate = std::set_terminate(on_terminate);
  restart_timers();
}

DeathWatch::~DeathWatch() { stop_watching(); }

void DeathWatch::restart_timers() {
  WatchState& state = watch_state();
  if (std::exchange(state.owner_of_timers, ::getpid()) == ::getpid()) return;
  state.processor.start(CLOCK_THREAD_CPUTIME_ID);
  if (!state.options.is_guest_process) state.wall.start(CLOCK_MONOTONIC);
}

}  // namespace perdure::framework
