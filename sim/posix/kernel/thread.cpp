#include "sim/posix/kernel/thread.h"

#include <fmt/format.h>
#include <sys/syscall.h>

#include <algorithm>

#include "sim/posix/kernel/calls.h"
#include "sim/posix/kernel/process.h"

namespace perdure::posix {
namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t quick_calls_max = 64;
constexpr std::uint32_t back_off_doublings_max = 12;  // from 1 µs to 4 ms
// A thread that only computes would otherwise need far more simulated time than real time.
constexpr std::uint32_t preemptions_per_halving = 8;

}  // namespace

Thread::Thread(Process& of_process, const ThreadState& initial, std::uint32_t ordinal)
    : process(of_process),
      machine(*process.machine),
      guest(process.guest),
      descriptors(process.descriptors),
      state(initial),
      dice(process.seed, "posix.thread", ordinal),
      ordinal_(ordinal) {
  dice.salted(machine.shard.universe().salt());
}

void Thread::run() {
  fiber_ = machine.world.fibers.self();
  try {
    for (long result = 0; !has_exited && !process.has_ended();) {
      const std::uint64_t period = preemption_period();
      const Report& report = guest.exchange({.thread = state,
                                             .result = result,
                                             .monotonic_ns = machine.monotonic_ns(),
                                             .real_ns = machine.real_ns(),
                                             .locks_left = draw_locks_until_switch(),
                                             .wakes_spuriously = period != 0 && dice.chance(0.05)});
      if (report.kind == Report::Kind::death) return process.died(*this, report.death);
      state = report.thread;
      result = carry_out(SystemCall(report.call));
    }
  } catch (const ProcessEnded&) {
    has_exited = true;
  }
}

long Thread::carry_out(const SystemCall& call) {
  call_number = call.number;
  machine.shard.loop().note(machine.shard.life(), sim::Kind::turn,
                            static_cast<std::uint64_t>(call.number));
  if (++quick_calls_ % quick_calls_max == 0) back_off();
  const bool only_waits = call.number == SYS_sched_yield || call.number >= call_switch_threads;
  const std::uint64_t period = preemption_period();
  if (!only_waits && period != 0 && dice.below(period) == 0) preempt();
  const Instant began = machine.world.fibers.now();
  long result = 0;
  try {
    result = system_calls().call(*this, call);
  } catch (const CallFailed& failure) {
    result = -failure.error;
  } catch (const CallUnsupported& use) {
    fail("unsupported-call", fmt::format("{} is not simulated{}{}", name_of_call(call.number),
                                         use.what.empty() ? "" : " for ", use.what));
  }
  if (!only_waits && machine.world.fibers.now() != began)
    quick_calls_ = back_offs_ = preemptions_ = 0;
  return result;
}

// A thread may poll under a lock for what another one will do, so there is always a limit.
std::uint64_t Thread::draw_locks_until_switch() {
  constexpr std::uint64_t locks_max = 4096;
  if (process.threads.size() < 2) return 0;
  const std::uint64_t period = preemption_period();
  return period == 0 ? locks_max : dice.between(1, std::min(locks_max, (2 * period) - 1));
}

std::uint64_t Thread::preemption_period() const {
  if (process.threads.size() < 2) return 0;
  return process.preemption_period << std::min(preemptions_ / preemptions_per_halving, 20U);
}

void Thread::preempt() {
  ++preemptions_;
  const bool is_long = machine.shard.universe().weather.held_calls > 0 && dice.chance(0.03);
  const sim::Nanos delay =
      dice.log_between(sim::microsecond, (is_long ? 200 : 2) * sim::millisecond);
  sleep_until(machine.world.fibers.now() + Duration(delay));
}

void Thread::back_off() {
  sleep_until(machine.world.fibers.now() +
              (1us * (1U << std::min(back_offs_++, back_off_doublings_max))));
}

bool Thread::wait(Instant deadline) {
  if (deadline <= machine.world.fibers.now()) return false;
  const io::Woken woken = machine.world.fibers.park(deadline);
  if (process.has_ended()) throw ProcessEnded();
  return woken != io::Woken::by_deadline;
}

bool Thread::wait_for(const std::vector<Description*>& descriptions, Instant deadline) {
  struct Watching {
    Watcher* watcher;
    const std::vector<Description*>& watched;
    ~Watching() {
      for (Description* const each : watched) std::erase(each->watchers, watcher);
    }
  };
  const Watching watching = {.watcher = this, .watched = descriptions};
  for (Description* const each : descriptions) each->watchers.push_back(this);
  return wait(deadline);
}

void Thread::wake() { machine.world.fibers.wake(fiber_); }

void Thread::sleep_until(Instant deadline) {
  while (wait(deadline)) {
  }
}

framework::Stack Thread::stack() {
  return guest.exchange({.kind = Command::Kind::show_stack, .thread = state}).death.stack;
}

std::string Thread::label() const {
  return fmt::format("thread {}{}", ordinal_, name.empty() ? "" : fmt::format(" {:?}", name));
}

void Thread::fail(std::string check, const std::string& what, const std::string& more) {
  const framework::Stack frames = stack();
  std::string detail = fmt::format("{}, {}: {}, at {}\n{}{}", process.name, label(), what,
                                   place_of(frames), lines_of(frames), more);
  detail.pop_back();
  process.report(
      *this,
      {.check = std::move(check), .subject = function_of(frames), .detail = std::move(detail)});
  throw ProcessEnded();
}

}  // namespace perdure::posix
