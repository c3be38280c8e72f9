#include "sim/posix/kernel/process.h"

#include <fmt/format.h>
#include <unistd.h>

#include <csignal>
#include <utility>

#include "sim/framework/cli/self.h"
#include "sim/posix/kernel/calls.h"
#include "sim/posix/kernel/devices.h"
#include "sim/posix/kernel/files.h"

namespace perdure::posix {
namespace {

constexpr std::size_t output_bytes_max = std::size_t{1} << 20;
constexpr std::size_t explained_threads_max = 8;
constexpr int killed_status = 128 + SIGKILL;

std::string name_next_process(framework::Simulation::Run& run, const sim::Host& host) {
  const std::string name = fmt::format("{}.{}", host.name(), host.incarnation());
  const std::uint32_t ordinal = ++run.processes_started[name];
  return ordinal == 1 ? name : fmt::format("{}/{}", name, ordinal);
}

std::uint64_t draw_preemption_period(const sim::Universe& universe) {
  constexpr std::array<std::uint64_t, 6> periods = {0, 2, 4, 16, 64, 256};
  return periods.at(universe.dice("posix.preemption").below(periods.size()));
}

}  // namespace

Process::Process(framework::Simulation::Run& of_run, io::Process& host,
                 const std::function<int()>& main, const Options& options)
    : machine(Machine::of(*of_run.host_of_fibers.at(&host.fibers))),
      name(name_next_process(of_run, machine->host)),
      seed(host.random.draw("posix.process")),
      id(static_cast<int>(1000 + (seed % 100'000))),
      preemption_period(draw_preemption_period(of_run.universe())),
      guest({.main = main,
             .environment = options.environment,
             .hang_after = of_run.scenario.hang_after},
            sim::cli::self().debugged_incarnation == name),
      random(seed, "posix.random"),
      run_(of_run),
      options_(options),
      explainer_(run_.explainers.insert(run_.explainers.end(), [this] { return explain_waits(); })),
      ended_(host.fibers),
      fibers_(host.fibers) {
  for (const char* const device : {"/dev/stdin", "/dev/stdout", "/dev/stderr"})
    descriptors.add(open_device(device, O_RDWR), 0);
}

Process::~Process() {
  run_.explainers.erase(explainer_);
  try {
    // What a process has stored in a mapping survives it, as any other write does.
    if (machine->host.powered())
      machine->mappings.remove(guest, file_range, end_of_ranges - file_range);
  } catch (const CallFailed&) {  // NOLINT(bugprone-empty-catch): the guest has vanished
  }
  machine->mappings.forget(guest);
  while (!descriptors.entries.empty()) close(descriptors.entries.begin()->first);
}

Exit Process::run() {
  const Report& first = guest.receive();
  if (first.kind == Report::Kind::death) {
    run_.misuse(
        "a guest process died before it could run; it needs write access to /proc/self/mem");
    return {.status = 127};
  }
  machine->world.trace.count("programs.started." + machine->host.name());
  start_thread(first.thread);
  while (!has_ended()) {
    if (!ended_.wait()) exit(killed_status);
  }
  fibers_.join();
  for (const int descriptor : {STDOUT_FILENO, STDERR_FILENO}) {
    const std::string& rest = partial_lines_.at(descriptor == STDERR_FILENO);
    if (!rest.empty()) print_line(descriptor, rest);
  }
  output_.erase(0, output_.size() - std::min(output_.size(), output_bytes_max));
  return {.status = status_.value_or(0), .output = std::move(output_)};
}

// Thread 0 only starts thread 1, which runs main() and has the id of the process.
Thread& Process::start_thread(ThreadState state) {
  const std::uint32_t ordinal = threads_started_++;
  state.id = id - 1 + static_cast<int>(ordinal);
  const auto thread = threads.emplace(threads.end(), *this, state, ordinal);
  fibers_.start(
      thread->label(),
      [this, thread] {
        thread->run();
        threads.erase(thread);
        if (threads.empty()) exit(0);
      },
      io::Stack::large);
  return *thread;
}

void Process::exit(int status) {
  if (has_ended()) return;
  status_ = status;
  if (status != 0 && status != killed_status) {
    machine->world.trace.event(io::Level::info, "process.failed", {{"status", status}});
    machine->world.trace.count("programs.failed." + machine->host.name());
  }
  fibers_.cancel();
  ended_.notify_all();
}

void Process::close(int descriptor) {
  const std::shared_ptr<Description> closed = descriptors.get(descriptor);
  descriptors.entries.erase(descriptor);
  if (const auto* const file = dynamic_cast<OpenInode*>(closed.get()))
    machine->locks.release(file->inode, this);
}

void Process::print(int descriptor, std::string_view bytes) {
  if (!machine->shard.effect()) machine->shard.park_until_death();
  if (descriptor == STDOUT_FILENO) {
    if (output_.size() > 2 * output_bytes_max) output_.erase(0, output_.size() - output_bytes_max);
    output_ += bytes;
  }
  std::string& line = partial_lines_.at(descriptor == STDERR_FILENO);
  for (const char byte : bytes) {
    if (byte != '\n') line += byte;
    if (byte == '\n' || line.size() == output_bytes_max)
      print_line(descriptor, std::exchange(line, {}));
  }
}

void Process::print_line(int descriptor, std::string_view line) {
  const bool is_output = descriptor == STDOUT_FILENO;
  machine->shard.tell(sim::trace::What::mark, is_output ? "stdout" : "stderr", line);
  if (!is_output && !line.empty()) last_error_line_ = line;
  if (is_output && options_.on_line) options_.on_line(line);
}

void Process::report(const Thread& thread, sim::Finding finding) {
  if (guest.is_debugged()) guest.exchange({.kind = Command::Kind::stop, .thread = thread.state});
  run_.experiment.report(std::move(finding));
  exit(killed_status);
}

void Process::died(const Thread& thread, framework::Death death) {
  fmt::format_to_n(death.who.data(), death.who.size() - 1, "{}, {}", name, thread.label());
  const std::string& unfinished_line = partial_lines_[1];
  report(thread, finding_of(death, unfinished_line.empty() ? last_error_line_ : unfinished_line));
}

std::string Process::explain_waits() {
  std::string text;
  std::size_t shown = 0;
  for (Thread& thread : threads) {
    if (has_ended() || thread.call_number < 0) continue;
    if (++shown > explained_threads_max) return text + fmt::format("{} has more threads\n", name);
    text += fmt::format("{}, {} is in {}:\n{}", name, thread.label(),
                        name_of_call(thread.call_number), lines_of(thread.stack()));
  }
  return text;
}

}  // namespace perdure::posix
