// Chooses the branches of a sweep from the steps of its trunk.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/framework/world/loop.h"

namespace perdure::sim {

struct TrunkStep {
  Nanos at = 0;
  std::string description;
  bool is_routine = false;
  std::vector<std::string> faults;
};

struct BranchLimits {
  // Of the steps with one description, so many are swept: the first, the last and drawn ones.
  std::uint64_t repeats = 3;
  // If there are more branches, a sample is drawn. It prefers the steps that are not routine.
  std::uint64_t branches = UINT64_MAX;
};

// The names of the faults to try, by the number of the step. The first step has the number 1.
using Branches = std::map<std::uint64_t, std::vector<std::string>>;
Branches choose_branches(const std::vector<TrunkStep>& steps, const BranchLimits& limits,
                         std::uint64_t seed);

}  // namespace perdure::sim
