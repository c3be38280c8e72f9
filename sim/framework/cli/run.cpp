// perdure-sim run: many seeds, of one scenario or of servers of every kind.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <csignal>
#include <iostream>
#include <numeric>

#include <fmt/format.h>

#include "sim/framework/cli/corpus.h"
#include "sim/framework/cli/interruption.h"
#include "sim/framework/cli/report.h"
#include "sim/framework/cli/seed_options.h"
#include "sim/framework/cli/shrink.h"
#include "sim/framework/cli/token.h"
#include "sim/framework/cli/verbs.h"
#include "sim/framework/cli/workers.h"
#include "sim/framework/scenario.h"
#include "sim/framework/scenario_file.h"

namespace perdure::sim::cli {
namespace {

class Run final : public Verb {
 public:
  explicit Run(CLI::App& command) {
    auto* scenario =
        command
            .add_option("--scenario", scenario_, "A scenario name or file; `list` prints the names")
            ->type_name("NAME")
            ->capture_default_str();
    command.add_option("--schedule", schedule_, "Run this schedule once, with its own seed")
        ->type_name("FILE")
        ->excludes(scenario);
    options_.add_to(command, "seed");
    command
        .add_option("--variants", variants_,
                    "Then repeat seeds that reached rare marks, N times with new faults there")
        ->type_name("N")
        ->check(CLI::Range(0, 1'000'000));
    command.add_option("--require", marks_, "Exit with code 5 unless some seed reaches each mark")
        ->type_name("MARK...");
    command
        .add_option("--extend-to", seeds_max_,
                    "Run further seeds, up to N in all, until each required mark is reached")
        ->type_name("N");
    command
        .add_option("--rerun-one-in", twins_one_in_,
                    "Run one seed in N twice to check determinism; 0 disables")
        ->type_name("N")
        ->capture_default_str();
    command.add_flag("--shrink", shrink_, "Shrink the first failure after all seeds have run");
  }

  int run() override {
    auto seeds = numbers();
    if (!seeds) {
      std::cerr << seeds.error().detail << "\n";
      return bad_usage;
    }
    if (scenario_ == "list") return list();
    const auto plan = open_plan(schedule_.empty() ? scenario_ : schedule_);
    if (!plan) {
      std::cerr << plan.error().detail << "\n";
      return bad_usage;
    }
    if (!schedule_.empty() && !plan->seed) {
      std::cerr << schedule_
                << " has no 'seed' field, so it is not a schedule; run it with --scenario\n";
      return bad_usage;
    }
    if (plan->seed) {
      options_.warn_if_given(plan->name);
      seeds = std::vector{*plan->seed};
    }
    std::map<std::string, std::uint64_t> marks = required_marks(*plan);
    for (const std::string& mark : marks_) marks[mark] = 1;
    Report report({.scenario = plan->name,
                   .seeds = seeds->size() + variants_,
                   .junit = options_.junit,
                   .json = options_.json,
                   .marks = marks,
                   .progress = ::isatty(STDERR_FILENO) != 0,
                   .triggers = trigger_marks(*plan)});
    if (!report.can_write()) {
      std::cerr << report.write_error() << "\n";
      return harness_error;
    }
    catch_interruptions();
    const auto start = std::chrono::steady_clock::now();
    const auto until = options_.deadline();
    WorkOrder order = {.scenario = plan->name,
                       .seeds = *seeds,
                       .jobs = options_.jobs,
                       .twins_one_in = twins_one_in_,
                       .until = until,
                       .fail_fast = !options_.keep_going};
    // Variants get a quarter of the time, however many seeds were asked for.
    if (until && variants_ > 0) order.until = start + (*until - start) * 3 / 4;
    Corpus corpus;
    run_seeds(order, [&](const SeedResult& result) {
      report.add(result);
      corpus.add(result);
    });
    // A schedule has only its own seed.
    for (std::uint64_t count = seeds->size(); !plan->seed && count > 0 && count < seeds_max_ &&
                                              report.failed() == 0 && !report.has_reached_all();
         count += order.seeds.size()) {
      if (until && std::chrono::steady_clock::now() >= *order.until) break;
      order.seeds.resize(std::min<std::uint64_t>(options_.jobs, seeds_max_ - count));
      std::iota(order.seeds.begin(), order.seeds.end(), seeds->front() + count);
      run_seeds(order, [&report](const SeedResult& result) { report.add(result); });
    }
    if (variants_ > 0 && (options_.keep_going || report.failed() == 0)) {
      order.seeds = corpus.variants(variants_);
      order.until = until;
      if (order.seeds.empty()) {
        std::cerr << "no variants were run: they need a built-in scenario of servers\n";
      }
      run_seeds(order, [&report](const SeedResult& result) { report.add(result); });
    }
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - start;
    if (shrink_ && report.failed() > 0 && interruption() == 0) {
      std::signal(SIGINT, SIG_DFL);
      std::signal(SIGTERM, SIG_DFL);
      const auto first = find_seed(token_of(report.failures().front()).text(), false);
      if (first) shrink_seed(*first, {});
    }
    return report.finish(took.count());
  }

 private:
  static int list() {
    std::vector<Plan> plans = all_plans();
    if (const auto all = open_plan(std::string(every_server))) plans.insert(plans.begin(), *all);
    for (const Plan& plan : plans) {
      std::cout << fmt::format("{:40} {}\n", plan.name, plan.story);
    }
    return all_passed;
  }

  Result<std::vector<std::uint64_t>> numbers() const {
    TRY(range, options_.seed_range());
    std::vector<std::uint64_t> seeds(range.end - range.first);
    std::iota(seeds.begin(), seeds.end(), range.first);
    return seeds;
  }

  std::string scenario_ = std::string(default_scenario());
  SeedOptions options_{.seeds = 1000};
  std::uint64_t variants_ = 0, seeds_max_ = 0;
  std::string schedule_;
  std::vector<std::string> marks_;
  std::uint32_t twins_one_in_ = 20;
  bool shrink_ = false;
};

}  // namespace

std::unique_ptr<Verb> make_run(CLI::App& command) { return std::make_unique<Run>(command); }

}  // namespace perdure::sim::cli
