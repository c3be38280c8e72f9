#include "sim/framework/cli/corpus.h"

#include <algorithm>
#include <iterator>

#include "sim/framework/triggers.h"

namespace perdure::sim::cli {

void Corpus::add(const SeedResult& result) {
  if (result.outcome != Outcome::passed || result.seed > Variant::base_max) return;
  for (std::size_t trigger = 0; trigger < triggers().size(); ++trigger) {
    // Only what was reached while faults are injected can be hit by one.
    if (result.marks.contains("triggers." + std::string(triggers()[trigger].mark))) {
      seeds_[trigger].insert(result.seed);
    }
  }
}

std::vector<std::uint64_t> Corpus::variants(std::uint64_t count) const {
  std::vector<std::uint64_t> variants;
  std::map<std::size_t, std::uint64_t> taken;
  while (variants.size() < count) {
    const auto cost = [&taken](const auto& entry) {
      const std::uint64_t number = taken[entry.first];
      const bool used_up = number / entry.second.size() > Variant::number_max;
      return used_up ? UINT64_MAX : (number + 1) * entry.second.size();
    };
    const auto rarest = std::ranges::min_element(seeds_, {}, cost);
    if (rarest == seeds_.end() || cost(*rarest) == UINT64_MAX) break;
    const auto& [trigger, seeds] = *rarest;
    const std::uint64_t number = taken[trigger]++;
    const auto base = std::next(seeds.begin(), static_cast<std::ptrdiff_t>(number % seeds.size()));
    variants.push_back(
        Variant{.base = *base, .trigger = trigger, .number = number / seeds.size()}.seed());
  }
  return variants;
}

}  // namespace perdure::sim::cli
