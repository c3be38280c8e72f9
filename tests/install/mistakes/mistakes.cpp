// A scenario for each mistake that must become a finding. A comment "at: SCENARIO" marks the line
// that the report must name. `mistakes real STACK_BYTES` runs the large frame on the real runner.
#include <array>
#include <cassert>
#include <climits>
#include <cstdlib>
#include <fstream>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "net/runner/runner.h"
#include "sim/framework/api/history.h"
#ifdef __x86_64__
#include "sim/posix/posix.h"
#endif

using namespace perdure;
using namespace std::chrono_literals;

namespace {

volatile bool is_true = true;
int* volatile nowhere = nullptr;
int seeds_in_this_process = 0;

void nap(io::Process& process, Duration span) {
  (void)process.fibers.sleep_until(process.fibers.now() + span);
}

void use_large_frame() {  // at: overflow
  std::array<volatile char, 100 << 10> buffer;
  buffer[0] = 1;
}

void overflow(io::Process& process) {
  io::Group group(process.fibers);
  group.start("neighbour", [&] { nap(process, 1ms); });
  group.start("greedy", use_large_frame);
  group.start("neighbour", [&] { nap(process, 1ms); });
  group.join();
}

void hold_mutex(io::Process& process) {
  std::mutex mutex;
  io::Group group(process.fibers);
  for (int i = 0; i < 2; ++i) {
    group.start("holder", [&] {
      const std::scoped_lock lock(mutex);  // at: mutex
      nap(process, 1ms);
    });
  }
  group.join();
}

int read_beyond_end() {
  const std::vector<int> numbers(1);
  return *(numbers.data() + (is_true ? 1 : 0));  // at: heap
}

int overflow_integer() {
  const int largest = is_true ? INT_MAX : 0;
  return largest + 1;  // at: undefined
}

void fail_assertion(io::Process& /*process*/) {
  assert(!is_true);  // at: assertion
}

void throw_exception(io::Process& /*process*/) {
  (void)std::stoi("no number");  // at: exception
}

int follow_null() {
  return *nowhere;  // at: segfault
}

int write_address() {
  std::ofstream("address") << &seeds_in_this_process;
  return 0;
}

void loop_for_ever(io::Process& /*process*/) {
  while (is_true) continue;  // at: hang
}

void call_exit(io::Process& /*process*/) {
  std::exit(0);  // at: exit
}

void swallow_crash(io::Process& process) {
  while (true) {
    try {
      nap(process, 1h);
    } catch (...) {  // NOLINT(bugprone-empty-catch): the mistake
    }
  }
}

// The mistake is made in the node's second incarnation, so it needs a fault.
framework::Scenario after_a_crash(std::string name, const io::Main& mistake) {
  const auto body = [=](framework::Simulation& simulation) {
    if (++seeds_in_this_process > 1) simulation.fail("fresh", "a global has survived a seed");
    int starts = 0;
    simulation.add_node("n1", [&](io::Process& process) {
      if (++starts == 2) mistake(process);
      nap(process, 1h);
    });
    simulation.run();
  };
  framework::Scenario scenario{.name = std::move(name), .body = body};
  // The others keep the default, because a sanitizer's report may take longer than this.
  if (scenario.name == "hang" || scenario.name == "swallow") scenario.hang_after = 300ms;
  return scenario;
}

void never_succeeds(framework::Simulation& simulation) {
  simulation.add_node("n1", [](io::Process& process) { nap(process, 1h); });
  framework::History history(simulation);
  simulation.add_workload([&](io::Process& client, framework::Step /*step*/) {
    history.invoke(client, {.operation = "get"});
  });
  if (simulation.run())
    history.check_linearizable(
        "", [](std::string& state, const framework::Call& /*call*/) { return state; });
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 3 && std::string(argv[1]) == "real")
    return runner::run({.stack_bytes = std::stoul(argv[2])}, overflow) ? 0 : 1;
  framework::Scenario large_stack = after_a_crash("large_stack", overflow);
  large_stack.stack_bytes = 200 << 10;
  std::vector scenarios = {
      large_stack,
      after_a_crash("overflow", overflow),
      after_a_crash("mutex", hold_mutex),
      after_a_crash("heap", [](io::Process& /*process*/) { read_beyond_end(); }),
      after_a_crash("assertion", fail_assertion),
      after_a_crash("exception", throw_exception),
      after_a_crash("segfault", [](io::Process& /*process*/) { follow_null(); }),
      after_a_crash("hang", loop_for_ever),
      after_a_crash("exit", call_exit),
      after_a_crash("swallow", swallow_crash),
      {.name = "never_succeeds", .body = never_succeeds}};
#ifdef __x86_64__
  const auto in_guest = [](int (*function)()) {
    return [function](io::Process& host) {
      (void)host.disk.sync_folder("");  // a step for a sweep
      posix::run(host, [&] { return std::jthread(function).joinable() ? 0 : 1; });
    };
  };
  scenarios.push_back(after_a_crash("guest", in_guest(write_address)));
  scenarios.push_back(
      after_a_crash("guest_fails", [](io::Process& host) { posix::run(host, [] { return 2; }); }));
  scenarios.push_back(after_a_crash("guest_undefined", in_guest(overflow_integer)));
  scenarios.push_back(after_a_crash("guest_heap", in_guest(read_beyond_end)));
  scenarios.push_back(after_a_crash("guest_segfault", in_guest(follow_null)));
#endif
  return framework::run_program(argc, argv, scenarios);
}
