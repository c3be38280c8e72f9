// A guest process, as the simulated kernel knows it.
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "sim/framework/api/run.h"
#include "sim/posix/kernel/thread.h"
#include "sim/posix/posix.h"

namespace perdure::posix {

class Process {
 public:
  Process(framework::Simulation::Run& of_run, io::Process& host, const std::function<int()>& main,
          const Options& options);
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  Exit run();

  Thread& start_thread(ThreadState state);
  void exit(int status);
  bool has_ended() const { return status_.has_value(); }
  void close(int descriptor);
  void print(int descriptor, std::string_view bytes);  // 1 or 2
  // These two end the process, and the run.
  void report(const Thread& thread, sim::Finding finding);
  void died(const Thread& thread, framework::Death death);

  const std::shared_ptr<Machine> machine;
  const std::string name;  // "n1.2", or "client1.1/7" for a later process of that incarnation
  const std::uint64_t seed;
  const int id;
  const std::uint64_t preemption_period;  // in calls and locks, on average; 0: never
  GuestHandle guest;
  Descriptors descriptors;
  std::list<Thread> threads;
  Inode directory = sim::DiskStore::root;
  Address next_mapping = file_range;
  mode_t creation_mask = 022;
  std::map<int, std::array<std::uint64_t, 4>> signal_actions;  // in the layout of rt_sigaction()
  sim::Dice random;

 private:
  void print_line(int descriptor, std::string_view line);
  std::string explain_waits();

  framework::Simulation::Run& run_;
  const Options& options_;
  std::list<std::function<std::string()>>::iterator explainer_;
  std::uint32_t threads_started_ = 0;
  std::optional<int> status_;
  std::string output_, last_error_line_;
  std::array<std::string, 2> partial_lines_;
  io::Event ended_;
  io::Group fibers_;
};

}  // namespace perdure::posix
