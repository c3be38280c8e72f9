#include "sim/framework/sweep/choice.h"

#include <algorithm>
#include <cmath>

#include "sim/framework/world/draw.h"

namespace perdure::sim {
namespace {

constexpr double routine_weight = 0.1;

struct Candidate {
  double rank = 0;  // The lowest are taken.
  std::uint64_t step = 0;
  const std::string* fault = nullptr;
};

void keep_some(std::vector<std::uint64_t>& numbers, std::uint64_t count, Dice& dice) {
  if (numbers.size() <= count) return;
  std::swap(numbers[1], numbers.back());
  for (std::size_t i = 2; i < count; ++i)
    std::swap(numbers[i], numbers[dice.between(i, numbers.size() - 1)]);
  numbers.resize(count);
}

}  // namespace

Branches choose_branches(const std::vector<TrunkStep>& steps, const BranchLimits& limits,
                         std::uint64_t seed) {
  std::map<std::string_view, std::vector<std::uint64_t>> by_description;
  for (std::size_t i = 0; i < steps.size(); ++i)
    by_description[steps[i].description].push_back(i + 1);
  Dice dice(seed, "sweep.choice");
  std::vector<Candidate> candidates;
  for (auto& [description, numbers] : by_description) {
    keep_some(numbers, limits.repeats, dice);
    for (const std::uint64_t number : numbers) {
      const TrunkStep& step = steps[number - 1];
      const double weight =
          (step.is_routine ? routine_weight : 1) / static_cast<double>(numbers.size());
      // Weighted sampling without replacement, after Efraimidis and Spirakis (2006).
      for (const std::string& fault : step.faults)
        candidates.push_back({-std::log(1 - dice.unit()) / weight, number, &fault});
    }
  }
  if (candidates.size() > limits.branches) {
    std::ranges::stable_sort(candidates, {}, &Candidate::rank);
    candidates.resize(limits.branches);
  }
  Branches branches;
  for (const Candidate& each : candidates) branches[each.step].push_back(*each.fault);
  return branches;
}

}  // namespace perdure::sim
