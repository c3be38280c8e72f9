#include "sim/framework/sweep/choice.h"

#include <algorithm>
#include <cmath>

#include "sim/framework/world/draw.h"

namespace perdure::sim {
namespace {

constexpr double routine_weight = 0.1;
// Most stalls end when a node returns, so only a death shows them.
constexpr double death_share = 4;

struct Candidate {
  double weight = 0;
  std::uint64_t step = 0;
  const std::string* fault = nullptr;
  double rank = 0;  // The lowest are taken.

  std::string_view kind() const { return std::string_view(*fault).substr(0, fault->find(':')); }
};

// Each kind of fault gets the same share, or those that fit few steps would seldom be drawn.
void keep_sample(std::vector<Candidate>& candidates, std::uint64_t count, Dice& dice) {
  std::map<std::string_view, double> weight_of_kind;
  for (const Candidate& each : candidates) weight_of_kind[each.kind()] += each.weight;
  for (Candidate& each : candidates) {
    const double share = each.kind() == "death" ? death_share : 1;
    // Weighted sampling without replacement, after Efraimidis and Spirakis (2006).
    each.rank = -std::log(1 - dice.unit()) * weight_of_kind[each.kind()] / (each.weight * share);
  }
  std::ranges::stable_sort(candidates, {}, &Candidate::rank);
  candidates.resize(count);
}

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
      for (const std::string& fault : step.faults) candidates.push_back({weight, number, &fault});
    }
  }
  if (candidates.size() > limits.branches) keep_sample(candidates, limits.branches, dice);
  Branches branches;
  for (const Candidate& each : candidates) branches[each.step].push_back(*each.fault);
  return branches;
}

}  // namespace perdure::sim
