// Runs a procedure, such as a takeover, and injects a second fault at one of its steps.
//
//     first fault ──► step ──► step ──► step ──► ... ──► goals met ──► repair ──► goals met
//                      │        │        │                  the trunk
//                      └────────┴────────┴─► second fault ──► goals met ──► repair ──► goals met
//                                                           a branch
//
// A run takes one path, which Plan::branch names. `perdure-sim sweep` forks the trunk's process at
// each step instead, and so runs the shared part once.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/framework/scenario.h"
#include "sim/framework/sweep/second_faults.h"
#include "sim/framework/sweep/step_names.h"

namespace perdure::sim {

// Once all temporary faults have ended, no goal may stay unmet for longer than its bound.
struct Goal {
  std::string check;  // that fails otherwise, such as "liveness.serving"
  Duration within = {};
  // Says what is missing, or returns nothing. `since` is when the faults ended.
  std::function<std::string(Nanos since)> missing;
  bool waits_for_repair = false;             // It is not owed beside a fault that lasts for ever.
  std::function<Duration()> allowance = {};  // is added to the bound, for the faults of this run

  Duration bound() const { return allowance ? within + allowance() : within; }
};

struct Procedure {
  std::vector<std::string> nodes;
  std::vector<Goal> goals;
  // Whether the system survives all of these, each of which lasts for ever or loses a disk.
  std::function<bool(const std::vector<SecondFault>&)> tolerates = {};
  // Adds the system's own faults, such as an operator's commands, or changes the others.
  std::function<void(const IoStep&, std::vector<SecondFault>&)> adjust_faults = {};
  std::function<void(const SecondFault&)> on_fault = {};  // after the injection of any fault
  Duration lasts_min = {};
};

// What `perdure-sim sweep` sees of a step of the trunk.
struct SweptStep {
  std::uint64_t number = 0;  // from 1
  Nanos at = 0;
  std::string description;
  bool is_routine = false;
  std::function<std::vector<std::string>()> faults;  // their names
};

class Sweep final : private IoStepWatcher {
 public:
  // `on_branch` is called as the second fault is injected.
  Sweep(Experiment& experiment, const Config& config, std::function<void()> on_branch);

  // Call these between events, in this order, after Experiment::begin_faults(). Steps count from
  // begin(), and run() returns false after a finding.
  void begin(Procedure procedure);
  void inject(const SecondFault& first_fault);
  void expect_faults_for(Duration span);  // which the sweep does not inject itself
  bool run();

  // When a fault that lasts for ever ends, for FaultHooks::repaired_after.
  Duration repair_time() const;
  bool is_affected(const std::string& node) const;  // by a fault, at this time
  bool has_second_fault() const { return has_second_fault_; }
  // Once the branch has begun, this names its step by the description, which survives shrinking.
  const std::optional<Plan::Branch>& branch() const { return branch_; }

 private:
  void expect(Nanos at, IoStep step) override;
  void reach(const IoStep& step, const StepNames::Name& name);
  std::vector<SecondFault> faults_at(const IoStep& step) const;
  void take_branch(const IoStep& step, Plan::Branch branch);
  bool has_lasting_fault() const;
  bool meets_goals();
  void fail_goal(const Goal& goal, const std::string& missing, Nanos waited);

  Experiment& experiment_;
  Universe& universe_;
  const Config& config_;
  const std::function<void()> on_branch_;
  std::optional<Plan::Branch> branch_;
  StepNames names_;
  Procedure procedure_;
  bool takes_steps_ = false, has_second_fault_ = false, is_repaired_ = false;
  std::uint64_t steps_ = 0;
  std::map<std::string, std::uint64_t> occurrences_;  // by description
  std::vector<SecondFault> injected_;
  std::map<std::string, Nanos> affected_until_;  // by node
  Nanos faults_end_at_ = 0, ends_from_ = 0;
  std::map<std::string, Nanos> longest_waits_;  // by check
};

}  // namespace perdure::sim
