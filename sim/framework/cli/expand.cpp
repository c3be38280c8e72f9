// perdure-sim expand: a seed as a schedule, with nothing left to chance.
#include <CLI/CLI.hpp>
#include <fstream>
#include <iostream>

#include <fmt/format.h>

#include "sim/framework/cli/child.h"
#include "sim/framework/cli/one_seed.h"
#include "sim/framework/cli/report.h"
#include "sim/framework/cli/verbs.h"
#include "sim/framework/scenario_file.h"

namespace perdure::sim::cli {
namespace {

class Expand final : public Verb {
 public:
  explicit Expand(CLI::App& command) {
    command.add_option("source", what_, "A replay token, a scenario name or a scenario file")
        ->required();
    command.add_option("--seed", seed_, "The seed, if the source has none of its own")
        ->type_name("N");
    command.add_flag("--point-faults", mishaps_,
                     "Also list each point fault, such as one lost frame or one failed\nread, "
                     "instead of leaving them to the background fault rates");
    command.add_flag("--force", force_, "Accept a token from another commit; the run may differ");
  }

  int run() override {
    const auto plan = this->plan();
    if (!plan) {
      std::cerr << plan.error().detail << "\n";
      return bad_usage;
    }
    ChildRun run = run_in_child(*plan, {.seed = plan->seed.value_or(seed_)});
    if (!run.plan) {
      std::cerr << run.result.check << ": " << run.result.detail << "\n";
      return harness_error;
    }
    if (!mishaps_) run.plan->mishaps.reset();
    std::cout << fmt::format(
                     "# {}, seed {}, build {}: {}\n"
                     "# setup: {}\n",
                     plan->name, run.result.seed, source_id(), name_of(run.result.outcome),
                     run.result.drawn)
              << text_of_plan(*run.plan);
    return all_passed;
  }

 private:
  Result<Plan> plan() {
    if (!Token::looks_like_one(what_)) return open_plan(what_);
    TRY(seed, find_seed(what_, force_));
    seed_ = seed.token.seed;
    return seed.plan;
  }

  std::string what_;
  std::uint64_t seed_ = 1;
  bool mishaps_ = false, force_ = false;
};

}  // namespace

std::unique_ptr<Verb> make_expand(CLI::App& command) { return std::make_unique<Expand>(command); }

}  // namespace perdure::sim::cli
