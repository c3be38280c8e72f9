// Runs the branches of one seed, each in a process that is forked from the trunk's.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "sim/framework/cli/result.h"
#include "sim/framework/plan.h"
#include "sim/framework/sweep/choice.h"

namespace perdure::sim::cli {

struct Trunk {
  SeedResult result;
  std::vector<TrunkStep> steps;
};
// Runs the seed without a second fault. `plan` has an empty branch.
Trunk run_trunk(const Plan& plan, std::uint64_t seed);

struct BranchOrder {
  std::uint32_t jobs = 1;
  std::optional<std::chrono::steady_clock::time_point> until;  // No branch starts after that.
  bool fail_fast = false;
};
// Calls `done` for each branch as it ends. Precondition: the trunk passes.
void run_branches(const Plan& plan, std::uint64_t seed, const Branches& branches,
                  const BranchOrder& order, const std::function<void(SeedResult)>& done);

}  // namespace perdure::sim::cli
