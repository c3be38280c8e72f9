// A thread of a guest. One fiber resumes it, carries out its next call, and so on.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/io/fibers.h"
#include "sim/framework/api/stack.h"
#include "sim/framework/world/draw.h"
#include "sim/posix/kernel/description.h"
#include "sim/posix/kernel/machine.h"

namespace perdure::posix {

class Process;

class Thread final : private Watcher {
 public:
  Thread(Process& of_process, const ThreadState& initial, std::uint32_t ordinal);

  void run();  // on its fiber, until it exits or the process ends

  // These throw ProcessEnded, and return false at the deadline. They may also return true early.
  bool wait(Instant deadline);
  bool wait_for(const std::vector<Description*>& descriptions, Instant deadline);
  void wake();
  void sleep_until(Instant deadline);
  // Lets time pass for a thread that polls, and more of it each time.
  void back_off();
  // Lets other threads, and the world, go on for a while that the seed draws.
  void preempt();

  // Only during one of its calls.
  framework::Stack stack();
  std::string label() const;  // "thread 2", with its name if it has one
  [[noreturn]] void fail(std::string check, const std::string& what, const std::string& more = "");

  Process& process;
  Machine& machine;
  GuestHandle& guest;
  Descriptors& descriptors;
  ThreadState state;
  sim::Dice dice;
  std::string name;
  long call_number = -1;    // -1 until its first call
  Address id_to_clear = 0;  // when it exits
  bool has_exited = false;
  struct FutexWait {
    Address address = 0;
    std::uint32_t bits = 0, value = 0;
    bool has_deadline = false;
    bool is_plain = false;  // FUTEX_WAIT, as a mutex uses it
  };
  std::optional<FutexWait> futex_wait;  // A wake resets it.

 private:
  void changed(Description& /*description*/, std::uint32_t /*events*/) override { wake(); }
  long carry_out(const SystemCall& call);
  std::uint64_t preemption_period() const;
  std::uint64_t draw_locks_until_switch();

  const std::uint32_t ordinal_;
  io::FiberId fiber_;
  // Since the last call in which it had to wait.
  std::uint32_t quick_calls_ = 0, back_offs_ = 0, preemptions_ = 0;
};

}  // namespace perdure::posix
