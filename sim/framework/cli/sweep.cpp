// perdure-sim sweep: tries each second fault at each step of a procedure.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <filesystem>
#include <iostream>

#include "sim/framework/cli/branches.h"
#include "sim/framework/cli/report.h"
#include "sim/framework/cli/seed_options.h"
#include "sim/framework/cli/verbs.h"
#include "sim/framework/scenario_file.h"
#include "sim/framework/system.h"

namespace perdure::sim::cli {
namespace {

class SweepVerb final : public Verb {
 public:
  explicit SweepVerb(CLI::App& command) {
    command
        .add_option("--scenario", scenarios_,
                    "Scenario names or files; `list` prints the ones that are swept by default")
        ->type_name("NAME...")
        ->delimiter(',');
    options_.add_to(command, "branch");
    command
        .add_option("--branches", limits_.branches,
                    "Run a sample of N branches for each scenario and seed (default: all)")
        ->type_name("N")
        ->check(CLI::PositiveNumber);
    command
        .add_option("--repeats", limits_.repeats,
                    "Of the steps with the same description, sweep at most N")
        ->type_name("N")
        ->check(CLI::PositiveNumber)
        ->capture_default_str();
    command.add_flag("--list-steps", lists_steps_,
                     "Print the steps and the faults that would be tried, and run no branch");
  }

  int run() override {
    const bool lists_scenarios = scenarios_ == std::vector<std::string>{"list"};
    if (scenarios_.empty() || lists_scenarios) scenarios_ = default_scenarios();
    const auto seeds = options_.seed_range();
    const auto plans = open_plans();
    if (!seeds || !plans) {
      std::cerr << (seeds ? plans.error() : seeds.error()).detail << "\n";
      return bad_usage;
    }
    if (lists_scenarios) {
      for (const Plan& plan : *plans) std::cout << fmt::format("{:20} {}\n", plan.name, plan.story);
      return all_passed;
    }
    Report report({.scenario = "sweep",
                   .junit = options_.junit,
                   .json = options_.json,
                   .marks = {},
                   .progress = ::isatty(STDERR_FILENO) != 0 && !lists_steps_,
                   .counts_branches = true});
    if (!report.can_write()) {
      std::cerr << report.write_error() << "\n";
      return harness_error;
    }
    const auto began = std::chrono::steady_clock::now();
    order_ = {
        .jobs = options_.jobs, .until = options_.deadline(), .fail_fast = !options_.keep_going};
    for (std::uint64_t seed = seeds->first; seed < seeds->end && goes_on(report); ++seed) {
      for (const Plan& plan : *plans) {
        const bool has_run = plan.seed && seed > seeds->first;  // A schedule has only its own seed.
        if (!has_run && goes_on(report)) sweep(plan, plan.seed.value_or(seed), report);
      }
    }
    if (lists_steps_ && report.failed() == 0) return all_passed;
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
    const ExitCode code = report.finish(took.count());
    return code == all_passed && has_empty_sweep_ ? mark_missed : code;
  }

 private:
  static std::vector<std::string> default_scenarios() {
    const auto procedures = system_under_test().procedures;
    if (procedures.empty() || default_scenario() != every_server)
      return {std::string(default_scenario())};
    return {procedures.begin(), procedures.end()};
  }

  Result<std::vector<Plan>> open_plans() const {
    std::vector<Plan> plans;
    for (const std::string& name : scenarios_) {
      TRY(plan, open_plan(name));
      if (plan.branch && !std::filesystem::exists(name) && name.contains('@')) {
        return fail(Code::invalid, fmt::format("'{}' is one branch; give only the part before the "
                                               "'@', or repeat the branch with `replay`",
                                               name));
      }
      plans.push_back(with_branch(std::move(plan), {}));
    }
    return plans;
  }

  bool goes_on(const Report& report) const {
    return (options_.keep_going || report.failed() == 0) &&
           (!order_.until || std::chrono::steady_clock::now() < *order_.until);
  }

  void sweep(const Plan& plan, std::uint64_t seed, Report& report) {
    const auto add = [&](SeedResult result) {
      result.scenario = plan.name;
      report.add(result);
    };
    const Trunk trunk = run_trunk(plan, seed);
    add(trunk.result);
    if (trunk.result.outcome != Outcome::passed) return;
    const Branches branches = choose_branches(trunk.steps, limits_, seed);
    if (branches.empty()) {
      std::cerr << fmt::format(
          "{}, seed {}: no node receives a message or uses its disk during the fault phase, so "
          "there is nothing to sweep\n",
          plan.name, seed);
      has_empty_sweep_ = true;
    } else if (lists_steps_) {
      print_steps(plan, seed, trunk.steps, branches);
    } else {
      run_branches(plan, seed, branches, order_, add);
    }
  }

  static void print_steps(const Plan& plan, std::uint64_t seed, const std::vector<TrunkStep>& steps,
                          const Branches& branches) {
    std::size_t count = 0;
    for (const auto& [number, faults] : branches) {
      const TrunkStep& step = steps[number - 1];
      std::cout << fmt::format("{:>6} {:>11.6f}  {}{}\n{:20}{}\n", number,
                               static_cast<double>(step.at) / 1e9, step.description,
                               step.is_routine ? " (routine)" : "", "", fmt::join(faults, " "));
      count += faults.size();
    }
    std::cout << fmt::format("{}, seed {}: {} branches at {} of {} steps\n", plan.name, seed, count,
                             branches.size(), steps.size());
  }

  std::vector<std::string> scenarios_;
  SeedOptions options_{.seeds = 1};
  BranchLimits limits_;
  BranchOrder order_;
  bool lists_steps_ = false, has_empty_sweep_ = false;
};

}  // namespace

std::unique_ptr<Verb> make_sweep(CLI::App& command) { return std::make_unique<SweepVerb>(command); }

}  // namespace perdure::sim::cli
