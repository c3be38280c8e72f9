// The state of one seed's run, which Simulation and History share.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/framework/api/real_world.h"
#include "sim/framework/api/simulation.h"
#include "sim/framework/scenario.h"

namespace perdure::framework {

struct Simulation::Run {
  enum class Role { node, client, final_client };
  struct Member {
    std::string name;
    Role role = Role::node;
    io::Main main;
    sim::Host* host = nullptr;  // once it has started
  };
  struct Invariant {
    std::string check;
    std::function<std::optional<std::string>()> violation;
  };

  Run(const Scenario& of, const sim::Config& config);

  sim::Universe& universe() { return experiment.universe(); }
  void misuse(std::string detail);
  // Reports a misuse, and returns false, if run() has been called.
  bool is_setting_up(std::string_view function);
  void add(std::string name, Role role, io::Main main);
  void start(Role role);
  bool run_phases();
  void diagnose_clients();  // names those that a liveness failure waits for

  const Scenario& scenario;
  const sim::Plan& plan;
  sim::Experiment experiment;
  RealWorldGuard guard;
  std::vector<Member> members;
  std::vector<Invariant> invariants;
  std::map<const io::Fibers*, sim::Host*> host_of_fibers;
  std::set<const sim::Host*> unfinished;  // clients
  std::uint32_t disks_to_lose = 0;
  sim::Nanos last_operation_at = 0;
  bool has_workload = false, has_run = false;
};

// Runs one seed in this process.
sim::Verdict run_seed(const Scenario& scenario, const sim::Config& config);

}  // namespace perdure::framework
