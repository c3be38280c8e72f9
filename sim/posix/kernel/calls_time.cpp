// Sleeps and timers. The guest reads its clocks by itself (guest/local_calls.cpp).
#include <sys/syscall.h>
#include <sys/timerfd.h>

#include <algorithm>

#include "sim/posix/kernel/calls.h"

namespace perdure::posix {
namespace {

// Longer than any run, and short enough that a sum with any time of a run does not overflow.
constexpr std::chrono::seconds longest_span = std::chrono::years(100);

// A later step of the real-time clock does not move the result.
Instant deadline_of(Machine& machine, Duration value, bool is_absolute, clockid_t clock) {
  if (!is_absolute) return machine.world.fibers.now() + value;
  const Duration now(clock == CLOCK_REALTIME ? machine.real_ns() : machine.monotonic_ns());
  return machine.world.fibers.now() + (value - now);
}

class Timer final : public Description, public std::enable_shared_from_this<Timer> {
 public:
  Timer(Machine& machine, clockid_t clock, int open_flags)
      : Description(O_RDWR | open_flags), machine_(machine), clock_(clock) {}
  ~Timer() override { machine_.world.fibers.wake(*fiber_); }

  itimerspec setting() const {
    const Instant now = machine_.world.fibers.now();
    if (next_ == io::never) return {.it_interval = timespec_of(interval_)};
    const Instant following = next_ + (interval_ * static_cast<std::int64_t>(expirations()));
    return {.it_interval = timespec_of(interval_), .it_value = timespec_of(following - now)};
  }
  void set(Duration value, Duration interval, bool is_absolute) {
    interval_ = interval;
    next_ = value == Duration() ? io::never : deadline_of(machine_, value, is_absolute, clock_);
    watch_expiry();
  }

  std::string read(Thread& thread, std::size_t bytes_max, int /*message_flags*/) override {
    fail_if(bytes_max < sizeof(std::uint64_t), EINVAL);
    await(thread, POLLIN, 0);
    const std::uint64_t count = expirations();
    next_ = interval_ == Duration() ? io::never
                                    : next_ + (interval_ * static_cast<std::int64_t>(count));
    watch_expiry();
    return {reinterpret_cast<const char*>(&count), sizeof count};
  }
  std::uint32_t readiness() const override { return expirations() > 0 ? POLLIN : 0; }

 private:
  std::uint64_t expirations() const {
    const Instant now = machine_.world.fibers.now();
    if (now < next_) return 0;
    return interval_ == Duration() ? 1 : 1 + static_cast<std::uint64_t>((now - next_) / interval_);
  }

  // One fiber for each timer notifies its watchers.
  void watch_expiry() {
    is_notified_ = expirations() > 0;
    if (is_notified_) notify(POLLIN);
    if (std::exchange(has_fiber_, true)) return machine_.world.fibers.wake(*fiber_);
    machine_.shard.spawn_root(
        "timer", [&fibers = machine_.world.fibers, weak = weak_from_this(), id = fiber_] {
          *id = fibers.self();
          while (!weak.expired()) {
            const Instant next = weak.lock()->notify_if_expired();
            fibers.park(next);
          }
        });
  }
  Instant notify_if_expired() {
    if (expirations() == 0) return next_;
    if (!std::exchange(is_notified_, true)) notify(POLLIN);
    return io::never;
  }

  Machine& machine_;
  const clockid_t clock_;
  Instant next_ = io::never;
  Duration interval_ = {};
  bool has_fiber_ = false, is_notified_ = false;
  const std::shared_ptr<io::FiberId> fiber_ = std::make_shared<io::FiberId>();
};

bool is_waitable(clockid_t clock) {
  return clock == CLOCK_REALTIME || clock == CLOCK_MONOTONIC || clock == CLOCK_BOOTTIME;
}

void sleep_on(Thread& thread, clockid_t clock, int flags, Address time) {
  fail_if(!is_waitable(clock), EINVAL);
  fail_if(time == 0, EFAULT);
  const Instant deadline = read_deadline(thread, time, (flags & TIMER_ABSTIME) != 0, clock);
  thread.sleep_until(std::max(deadline, thread.machine.world.fibers.now() + Duration(1)));
}

void set_timer(Thread& thread, int descriptor, int flags, Address wanted, Address earlier) {
  fail_if((flags & ~(TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET)) != 0, EINVAL);
  const auto setting = thread.guest.read<itimerspec>(wanted);
  const Duration value = duration_of(setting.it_value);
  const Duration interval = duration_of(setting.it_interval);
  const auto timer = thread.descriptors.get<Timer>(descriptor, EINVAL);
  const itimerspec before = timer->setting();
  timer->set(value, interval, (flags & TFD_TIMER_ABSTIME) != 0);
  if (earlier != 0) thread.guest.write(earlier, before);
}

}  // namespace

timespec timespec_of(Duration span) {
  span = std::max(span, Duration());
  return {.tv_sec = span / std::chrono::seconds(1),
          .tv_nsec = (span % std::chrono::seconds(1)).count()};
}

Duration duration_of(const timespec& span) {
  fail_if(span.tv_sec < 0 || span.tv_nsec < 0 || span.tv_nsec >= 1'000'000'000, EINVAL);
  return std::min(std::chrono::seconds(span.tv_sec), longest_span) + Duration(span.tv_nsec);
}

Instant read_deadline(Thread& thread, Address span_or_time, bool is_absolute, clockid_t clock) {
  if (span_or_time == 0) return io::never;
  return deadline_of(thread.machine, duration_of(thread.guest.read<timespec>(span_or_time)),
                     is_absolute, clock);
}

void add_time_calls(CallTable& table) {
  table.add(SYS_clock_nanosleep, sleep_on);
  table.add(SYS_nanosleep,
            [](Thread& thread, Address span) { sleep_on(thread, CLOCK_MONOTONIC, 0, span); });
  table.add(SYS_clock_getres, [](Thread& thread, clockid_t /*clock*/, Address into) {
    if (into != 0) thread.guest.write(into, timespec_of(Duration(1)));
  });
  table.add(call_wait_for_clock, [](Thread& thread, long result) {
    thread.back_off();
    return result;
  });
  table.add(SYS_timerfd_create, [](Thread& thread, clockid_t clock, int flags) {
    fail_if(!is_waitable(clock) || (flags & ~(TFD_NONBLOCK | TFD_CLOEXEC)) != 0, EINVAL);
    return thread.descriptors.add(
        std::make_shared<Timer>(thread.machine, clock, flags & O_NONBLOCK), flags);
  });
  table.add(SYS_timerfd_settime, set_timer);
  table.add(SYS_timerfd_gettime, [](Thread& thread, int descriptor, Address into) {
    thread.guest.write(into, thread.descriptors.get<Timer>(descriptor, EINVAL)->setting());
  });
}

}  // namespace perdure::posix
