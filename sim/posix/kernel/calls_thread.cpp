// Threads and futexes, on which the C library builds all its locks, and the search for deadlocks.
#include <fmt/format.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sched.h>
#include <sys/syscall.h>

#include <algorithm>

#include "sim/posix/kernel/calls.h"

namespace perdure::posix {
namespace {

constexpr std::size_t threads_max = 512;
constexpr std::size_t deadlocked_threads_shown_max = 16;

bool waits_for_ever(const Thread& thread) {
  return thread.futex_wait && !thread.futex_wait->has_deadline;
}

// The thread that must end, or release its mutex, before this one can go on; or null.
Thread* awaited_by(const Thread& waiter) {
  constexpr std::uint32_t contended_mutex = 2;
  if (!waiter.futex_wait || waiter.futex_wait->has_deadline) return nullptr;
  const Thread::FutexWait& wait = *waiter.futex_wait;
  std::list<Thread>& threads = waiter.process.threads;
  auto found = std::ranges::find(threads, wait.address, &Thread::id_to_clear);
  if (found != threads.end()) return &*found;
  if (wait.value != contended_mutex || !wait.is_plain) return nullptr;
  const int owner =
      waiter.guest.read<int>(wait.address + offsetof(pthread_mutex_t, __data.__owner));
  found = std::ranges::find(threads, owner, [](const Thread& each) { return each.state.id; });
  return found != threads.end() ? &*found : nullptr;
}

std::string describe_wait(const Thread& waiter) {
  const Thread* const other = awaited_by(waiter);
  if (other == nullptr) return "waits for another thread";
  if (waiter.futex_wait && other->id_to_clear == waiter.futex_wait->address)
    return "waits for the end of " + other->label();
  return "waits for a mutex of " + (other == &waiter ? "its own" : other->label());
}

[[noreturn]] void report_deadlock(const std::vector<Thread*>& waiters) {
  std::string others;
  for (Thread* const waiter :
       std::span(waiters).first(std::min(waiters.size(), deadlocked_threads_shown_max)).subspan(1))
    others += fmt::format("{} {}:\n{}", waiter->label(), describe_wait(*waiter),
                          lines_of(waiter->stack()));
  waiters.front()->fail("deadlock", describe_wait(*waiters.front()) + " for ever", others);
}

// A cycle of mutexes and joins is a deadlock, and so is a process in which every thread waits for
// another one.
void check_for_deadlock(Thread& latest) {
  std::vector<Thread*> waiters = {&latest};
  for (Thread* next = awaited_by(latest); next != nullptr; next = awaited_by(*next)) {
    if (next == &latest) report_deadlock(waiters);
    if (std::ranges::count(waiters, next) > 0) break;
    waiters.push_back(next);
  }
  waiters.clear();
  for (Thread& thread : latest.process.threads) {
    if (thread.has_exited) continue;
    if (!waits_for_ever(thread)) return;
    waiters.insert(waiters.begin(), &thread);  // The main thread usually only joins the others.
  }
  if (!waiters.empty()) report_deadlock(waiters);
}

long wait_on_futex(Thread& thread, const Thread::FutexWait& wait, Instant deadline) {
  if (thread.guest.read<std::uint32_t>(wait.address) != wait.value) return -EAGAIN;
  thread.futex_wait = wait;
  if (!wait.has_deadline) check_for_deadlock(thread);
  while (thread.futex_wait && thread.wait(deadline)) {
  }
  return std::exchange(thread.futex_wait, std::nullopt) ? -ETIMEDOUT : 0;
}

// The seed chooses which waiters wake.
long wake_futex(Thread& waker, Address address, int count_max, std::uint32_t bits) {
  std::vector<Thread*> waiters;
  for (Thread& thread : waker.process.threads) {
    if (thread.futex_wait && thread.futex_wait->address == address &&
        (thread.futex_wait->bits & bits) != 0)
      waiters.push_back(&thread);
  }
  long woken = 0;
  for (; !waiters.empty() && woken < std::max(count_max, 1); ++woken, waiters.pop_back()) {
    std::swap(waiters[waker.dice.below(waiters.size())], waiters.back());
    waiters.back()->futex_wait.reset();
    waiters.back()->wake();
  }
  return woken;
}

long use_futex(Thread& thread, Address address, int operation, std::uint32_t value, Address timeout,
               Address /*second*/, std::uint32_t bits) {
  const int command = operation & FUTEX_CMD_MASK;
  const bool is_plain = command == FUTEX_WAIT || command == FUTEX_WAKE;
  if (!is_plain && command != FUTEX_WAIT_BITSET && command != FUTEX_WAKE_BITSET)
    throw CallUnsupported{
        fmt::format("the operation {}, as in a mutex with priority inheritance", command)};
  if (is_plain) bits = FUTEX_BITSET_MATCH_ANY;
  fail_if(bits == 0 || address % sizeof value != 0, EINVAL);
  if (command == FUTEX_WAKE || command == FUTEX_WAKE_BITSET)
    return wake_futex(thread, address, static_cast<int>(value), bits);
  const clockid_t clock =
      (operation & FUTEX_CLOCK_REALTIME) != 0 ? CLOCK_REALTIME : CLOCK_MONOTONIC;
  return wait_on_futex(thread,
                       {.address = address,
                        .bits = bits,
                        .value = value,
                        .has_deadline = timeout != 0,
                        .is_plain = is_plain},
                       read_deadline(thread, timeout, !is_plain, clock));
}

int clone_thread(Thread& thread, unsigned long flags, Address stack, Address id_for_parent,
                 Address id_to_clear, Address thread_pointer) {
  constexpr unsigned long of_thread =
      CLONE_THREAD | CLONE_SETTLS | CLONE_PARENT_SETTID | CLONE_CHILD_CLEARTID;
  if ((flags & of_thread) != of_thread)
    throw CallUnsupported{"a new process, as by fork() or system()"};
  fail_if(thread.process.threads.size() >= threads_max, EAGAIN);
  Thread& child = thread.process.start_thread({.thread_pointer = thread_pointer,
                                               .stack = stack,
                                               .instruction = thread.state.instruction,
                                               .signal_mask = thread.state.signal_mask});
  child.id_to_clear = id_to_clear;
  thread.guest.write(id_for_parent, child.state.id);
  return child.state.id;
}

void exit_thread(Thread& thread) {
  thread.has_exited = true;
  if (thread.id_to_clear != 0) {
    thread.guest.write(thread.id_to_clear, 0);
    wake_futex(thread, thread.id_to_clear, INT_MAX, FUTEX_BITSET_MATCH_ANY);
  }
  check_for_deadlock(thread);
}

}  // namespace

void add_thread_calls(CallTable& table) {
  table.add(SYS_futex, use_futex);
  table.add(SYS_clone, clone_thread);
  table.add_constant({SYS_clone3}, -ENOSYS);  // The C library then uses clone().
  table.add(SYS_exit, exit_thread);
  table.add(SYS_exit_group, [](Thread& thread, int status) { thread.process.exit(status & 0xff); });
  table.add(SYS_sched_yield, [](Thread& thread) { thread.back_off(); });
  table.add(call_switch_threads, [](Thread& thread) { thread.preempt(); });
  table.add_constant({SYS_set_robust_list, SYS_rseq, SYS_sched_setaffinity, SYS_sched_setscheduler,
                      SYS_sched_getscheduler, SYS_sched_get_priority_min,
                      SYS_sched_get_priority_max, SYS_setpriority},
                     0);
  table.add_constant({SYS_getpriority}, 20);  // which means a nice value of 0
  table.add(SYS_sched_getparam, [](Thread& thread, int /*id*/, Address into) {
    thread.guest.write(into, sched_param());
  });
  table.add(SYS_sched_getaffinity, [](Thread& thread, int /*id*/, std::size_t bytes, Address into) {
    constexpr std::uint64_t four_processors = 0b1111;
    fail_if(bytes < sizeof four_processors, EINVAL);
    thread.guest.write(into, four_processors);
    return sizeof four_processors;
  });
  table.add(SYS_getcpu, [](Thread& thread, Address processor, Address node) {
    for (const Address each : {processor, node}) {
      if (each != 0) thread.guest.write(each, 0);
    }
  });
}

}  // namespace perdure::posix
