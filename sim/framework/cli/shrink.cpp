// perdure-sim shrink: a failing seed as a small schedule that fails in the same way.
#include <CLI/CLI.hpp>
#include <chrono>
#include <fstream>
#include <iostream>

#include <fmt/format.h>

#include "sim/framework/cli/child.h"
#include "sim/framework/cli/last_fault.h"
#include "sim/framework/cli/one_seed.h"
#include "sim/framework/cli/report.h"
#include "sim/framework/cli/self.h"
#include "sim/framework/cli/shrink.h"
#include "sim/framework/cli/told.h"
#include "sim/framework/cli/verbs.h"
#include "sim/framework/scenario.pb.h"
#include "sim/framework/scenario_file.h"
#include "sim/framework/scenario_texts.h"
#include "sim/framework/shrink/shrink.h"

namespace perdure::sim::cli {
namespace {

using WallClock = std::chrono::steady_clock;

std::string sizes(const Plan& plan) {
  const auto number = [&](std::string_view name) -> std::uint64_t {
    const auto found = plan.settings.find(name);
    return found == plan.settings.end() ? 0 : found->second;
  };
  text::Application application;
  CHECK(application.ParseFromString(plan.application.value_or("")));
  const std::uint64_t operations =
      number("workload.clients") * number("workload.operations") + application.operation_size();
  const auto counted = [](std::uint64_t count, std::string_view noun) {
    return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
  };
  return fmt::format(
      "{}{}, {}, {}, {}", plan.branch && !plan.branch->fault.empty() ? "a second fault, " : "",
      counted(plan.misfortunes.size(), "scheduled fault"),
      counted(plan.mishaps ? plan.mishaps->size() : 0, "point fault"),
      plan.weather.empty() ? "no background faults"
                           : counted(plan.weather.size(), "background fault rate"),
      counted(operations - std::min<std::uint64_t>(operations, plan.skipped.size()), "operation"));
}

class Shrinking {
 public:
  Shrinking(const OneSeed& seed, const ShrinkOptions& options)
      : seed_(seed),
        options_(options),
        deadline_(WallClock::now() + std::chrono::seconds(options.seconds)) {}

  int run() {
    const ChildRun first = run_in_child(seed_.plan, {.seed = seed_.token.seed});
    if (first.result.outcome == Outcome::passed) {
      std::cout << "the seed passes, so there is nothing to shrink\n";
      return all_passed;
    }
    if (!first.plan) {
      std::cerr << "cannot shrink: the seed fails before fault injection starts; inspect it with "
                   "`replay`\n"
                << first.result.check << ": " << first.result.detail << "\n";
      return check_failed;
    }
    identity_ = identity_of(first.result);
    std::cout << fmt::format(
        "failure: {}\n"
        "before: {}\n",
        identity_, sizes(*first.plan));
    Plan plan = *first.plan;
    if (!fails(plan)) {
      // Written out it does not fail: too much of it hangs on a chance that is not kept.
      plan.mishaps.reset();
      if (!fails(plan)) {
        std::cerr << "cannot shrink: the seed's explicit schedule does not fail the same check; "
                     "inspect the seed with `replay`\n";
        return harness_error;
      }
    }
    Shrinker shrinker(
        plan, [this](const Plan& candidate) { return fails(candidate); },
        [this](const std::string& step, const Plan&) {
          std::cout << fmt::format("  run {:>4} still fails: {}\n", tries_, step) << std::flush;
        });
    const Plan small = shrinker.shrink();
    return write(*first.plan, small);
  }

 private:
  bool fails(const Plan& candidate) {
    if (tries_ >= options_.tries || WallClock::now() >= deadline_) return false;
    ++tries_;
    const ChildRun run = run_in_child(candidate, {.seed = candidate.seed.value_or(0)});
    if (run.result.outcome == Outcome::passed || identity_of(run.result) != identity_) return false;
    last_ = run.result;
    return true;
  }

  int write(const Plan& before, const Plan& small) {
    std::string file = options_.out;
    if (file.empty()) {
      std::string name = seed_.plan.name.substr(seed_.plan.name.rfind('/') + 1);
      name = name.substr(0, name.find('@'));
      if (name.ends_with(".txtpb")) name.resize(name.size() - 6);
      file = fmt::format("fail-{}-{}.txtpb", name, seed_.token.seed);
    }
    const std::string detail = last_.detail.substr(0, last_.detail.find('\n'));
    std::ofstream out(file);
    out << fmt::format(
               "# Failure: {}\n"
               "# {}\n"
               "#\n"
               "# Shrunk from {}, seed {}.\n"
               "# before: {}\n"
               "# after:  {}\n"
               "# Shrinking took {} runs. To reproduce: {}\n",
               identity_, detail, seed_.plan.name, seed_.token.seed, sizes(before), sizes(small),
               tries_, command_text({"run", "--schedule", file}))
        << text_of_plan(small);
    if (!out.flush()) {
      std::cerr << "cannot write " << file
                << "; check that its directory exists, is writable and has free space\n";
      return harness_error;
    }
    const OneSeed shrunk{.token = seed_.token, .plan = small};
    const auto story = tell(shrunk);
    compare_without_last_fault(shrunk, *story);
    std::cout << fmt::format(
        "after:  {}\n{}"
        "wrote {} after {} runs; inspect it with\n"
        "  {}\n",
        sizes(small), story->about.departure, file, tries_, command_text({"replay", file}));
    if (!scenario_texts().empty()) {
      std::cout << "to keep it as a regression test, edit its description, name a probe in "
                   "`reaches`, and move it to scenarios/found\n";
    }
    return all_passed;
  }

  const OneSeed& seed_;
  const ShrinkOptions& options_;
  const WallClock::time_point deadline_;
  std::string identity_;
  std::uint64_t tries_ = 0;
  SeedResult last_;
};

class Shrink final : public Verb {
 public:
  explicit Shrink(CLI::App& command) {
    command.add_option("token", what_, "A replay token from `run`, or a schedule file")->required();
    command
        .add_option("--budget", options_.seconds,
                    "Stop after this time: seconds, or with a unit as in 5m")
        ->type_name("TIME")
        ->transform(CLI::AsNumberWithUnit(
            std::map<std::string, std::uint64_t>{{"s", 1}, {"m", 60}, {"h", 3600}},
            CLI::AsNumberWithUnit::CASE_INSENSITIVE, "TIME"))
        ->capture_default_str();
    command.add_option("--tries", options_.tries, "Stop after this many runs")
        ->type_name("N")
        ->capture_default_str();
    command
        .add_option("--out", options_.out,
                    "Where to write the schedule (default: fail-SCENARIO-SEED.txtpb)")
        ->type_name("FILE");
    command.add_flag("--force", force_, "Accept a token from another commit; the run may differ");
  }

  int run() override {
    const auto seed = find_seed(what_, force_);
    if (seed) return shrink_seed(*seed, options_);
    std::cerr << seed.error().detail << "\n";
    return bad_usage;
  }

 private:
  std::string what_;
  ShrinkOptions options_;
  bool force_ = false;
};

}  // namespace

int shrink_seed(const OneSeed& seed, const ShrinkOptions& options) {
  return Shrinking(seed, options).run();
}

std::unique_ptr<Verb> make_shrink(CLI::App& command) { return std::make_unique<Shrink>(command); }

}  // namespace perdure::sim::cli
