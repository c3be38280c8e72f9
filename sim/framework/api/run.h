// The state of one seed's run, which Simulation and History share.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/framework/api/real_world.h"
#include "sim/framework/api/simulation.h"
#include "sim/framework/scenario.h"
#include "sim/framework/world/guest_process.h"

namespace perdure::framework {

struct Simulation::Run {
  enum class Role { node, client, final_client };
  struct Member {
    std::string name;
    Role role = Role::node;
    io::Main main;
    sim::Host* host = nullptr;                   // once it has started
    std::vector<sim::Nanos> operations_at = {};  // of a workload's client
  };
  struct Invariant {
    std::string check;
    std::function<std::optional<std::string>()> violation;
  };

  Run(const Scenario& of, const sim::Config& config);
  ~Run();
  Run(const Run&) = delete;
  Run& operator=(const Run&) = delete;
  static Run* current();  // null outside of a seed

  sim::Universe& universe() {
    sim::refuse_in_guest_process();
    return experiment.universe();
  }
  void misuse(std::string detail);
  // Reports a misuse, and returns false, if run() has been called.
  bool is_setting_up(std::string_view function);
  void add(std::string name, Role role, io::Main main);
  void start(Role role);
  bool run_phases();
  void diagnose_clients();    // names those that a liveness failure waits for
  sim::Host* running_host();  // null outside of a fiber

  // --- faults.cpp ---
  void plan_faults(const faults::Victims& victims);
  void prepare_disk(sim::Host& host) const;
  void inject(std::string_view function, const std::vector<std::string>& hosts, bool needs_node,
              Duration span, faults::Fault fault);

  const Scenario& scenario;
  const sim::Plan& plan;
  sim::Experiment experiment;
  RealWorldGuard guard;
  std::vector<Member> members;
  std::vector<Invariant> invariants;
  std::map<const io::Fibers*, sim::Host*> host_of_fibers;
  std::set<const sim::Host*> unfinished;  // clients
  // Each says what some simulated code waits for, in whole lines, when the run is stuck.
  std::list<std::function<std::string()>> explainers;
  std::map<std::string, std::uint32_t> processes_started;  // by Perdure::posix, by incarnation
  std::uint32_t disks_to_lose = 0, lasting_faults_max = 0;
  FileSystem file_system = FileSystem::posix;
  bool has_all_faults = false, has_large_sectors = false;
  sim::Nanos last_operation_at = 0;
  bool has_workload = false, has_run = false, has_ended = false;
};

// Runs one seed in this process.
sim::Verdict run_seed(const Scenario& scenario, const sim::Config& config);

}  // namespace perdure::framework
