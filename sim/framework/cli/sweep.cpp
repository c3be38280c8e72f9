// perdure-sim sweep: tries each second fault at each step of a procedure.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <sstream>

#include "sim/framework/cli/branches.h"
#include "sim/framework/cli/interruption.h"
#include "sim/framework/cli/report.h"
#include "sim/framework/cli/seed_options.h"
#include "sim/framework/cli/verbs.h"
#include "sim/framework/scenario_file.h"
#include "sim/framework/system.h"

namespace perdure::sim::cli {
namespace {

std::size_t count_of(const Branches& branches) {
  std::size_t count = 0;
  for (const auto& [step, faults] : branches) count += faults.size();
  return count;
}

class SweepVerb final : public Verb {
 public:
  explicit SweepVerb(CLI::App& command) {
    command
        .add_option("--scenario", scenarios_,
                    "Scenario names or files; `list` prints the ones that are swept by default")
        ->type_name("NAME,...");
    options_.add_to(command, "branch");
    add_count(command, "--branches", limits_.branches,
              "Run a sample of N branches for each scenario and seed (default: all)");
    add_count(command, "--repeats", limits_.repeats,
              "Of the steps with the same description, sweep at most N (default: 3)");
    command
        .add_flag("--list-steps", lists_steps_,
                  "Print the steps and the faults that would be tried, and run no branch")
        ->excludes("--json", "--junit");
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
    if (seeds->first == seeds->end) {
      std::cerr << "the range of seeds is empty; the end of FIRST:END is not included\n";
      return bad_usage;
    }
    if (lists_scenarios) {
      for (const Plan& plan : *plans) std::cout << fmt::format("{:20} {}\n", plan.name, plan.story);
      return all_passed;
    }
    Report report(report_options(*plans));
    if (!report.can_write()) {
      std::cerr << report.write_error() << "\n";
      return harness_error;
    }
    catch_interruptions();
    const auto began = std::chrono::steady_clock::now();
    order_ = {
        .jobs = options_.jobs, .until = options_.deadline(), .fail_fast = !options_.keep_going};
    for (std::uint64_t seed = seeds->first; seed < seeds->end && goes_on(report); ++seed) {
      for (const Plan& plan : *plans) {
        const bool has_run = plan.seed && seed > seeds->first;  // A schedule has only its own seed.
        if (has_run) continue;
        if (goes_on(report)) {
          sweep(plan, plan.seed.value_or(seed), report);
        } else if (is_out_of_time() && seed == seeds->first) {
          report.skip(plan.name, "not swept, because the time budget had ended");
        }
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

  Report::Options report_options(const std::vector<Plan>& plans) const {
    Report::Options report{.scenario = "sweep",
                           .junit = options_.junit,
                           .json = options_.json,
                           .marks = {},
                           .progress = ::isatty(STDERR_FILENO) != 0 && !lists_steps_,
                           .counts_branches = true};
    for (const Plan& plan : plans) {
      report.marks.merge(required_marks(plan));
      report.triggers.merge(trigger_marks(plan));
    }
    return report;
  }

  // A file's name may contain commas.
  std::vector<std::string> scenario_names() const {
    std::vector<std::string> names;
    for (const std::string& list : scenarios_) {
      std::error_code unknown;
      std::istringstream text(list);
      const char separator = std::filesystem::exists(list, unknown) ? '\0' : ',';
      for (std::string name; std::getline(text >> std::ws, name, separator);) names.push_back(name);
    }
    return names;
  }

  void warn_of_unused_parts(const Plan& plan) const {
    if (plan.seed) options_.warn_if_given(plan.name);
    if (plan.branch && !plan.branch->fault.empty()) {
      std::cerr << "warning: the sweep replaces the `branch` of " << plan.name
                << " by others; `replay` runs that one\n";
    }
    if (plan.rules.profile || plan.rules.only || !plan.rules.always.empty()) {
      std::cerr << "warning: a sweep has no random faults, so of the `swarm` of " << plan.name
                << " only `forbid` applies\n";
    }
  }

  Result<std::vector<Plan>> open_plans() const {
    std::vector<Plan> plans;
    for (const std::string& name : scenario_names()) {
      TRY(plan, open_plan(name));
      if (plan.branch && !std::filesystem::exists(name) && name.contains('@')) {
        return fail(Code::invalid, fmt::format("'{}' is one branch; give only the part before the "
                                               "'@', or repeat the branch with `replay`",
                                               name));
      }
      warn_of_unused_parts(plan);
      plans.push_back(with_branch(std::move(plan), {}));
    }
    if (plans.empty()) return fail(Code::invalid, "--scenario names no scenario");
    return plans;
  }

  bool is_out_of_time() const {
    return order_.until && std::chrono::steady_clock::now() >= *order_.until;
  }

  bool goes_on(const Report& report) const {
    return (options_.keep_going || report.failed() == 0) && !is_out_of_time() &&
           interruption() == 0;
  }

  void sweep(const Plan& plan, std::uint64_t seed, Report& report) {
    std::size_t runs = 0;
    const auto add = [&](SeedResult result) {
      result.scenario = plan.name;
      ++runs;
      report.add(result);
    };
    const Trunk trunk = run_trunk(plan, seed);
    add(trunk.result);
    if (interruption() != 0) return;
    if (trunk.result.outcome != Outcome::passed) {
      return report.skip(
          plan.name,
          fmt::format("seed {} was not swept, because it fails without a second fault", seed));
    }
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
      if (const std::size_t count = count_of(branches); runs <= count && is_out_of_time()) {
        report.skip(plan.name,
                    fmt::format("the time budget ended after the first {} of {} branches of seed "
                                "{}; --branches samples all steps",
                                runs - 1, count, seed));
      }
    }
  }

  static void print_steps(const Plan& plan, std::uint64_t seed, const std::vector<TrunkStep>& steps,
                          const Branches& branches) {
    for (const auto& [number, faults] : branches) {
      const TrunkStep& step = steps[number - 1];
      std::cout << fmt::format("{:>6} {:>11.6f}  {}{}\n{:20}{}\n", number,
                               static_cast<double>(step.at) / 1e9, step.description,
                               step.is_routine ? " (routine)" : "", "", fmt::join(faults, " "));
    }
    std::cout << fmt::format("{}, seed {}: {} branches at {} of {} steps\n", plan.name, seed,
                             count_of(branches), branches.size(), steps.size());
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
