#include "sim/tools/mutation/survey.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/base/number.h"

namespace perdure::sim::exam {

void Survey::add(std::uint64_t seed, std::string scenario, std::string digest,
                 const std::map<std::string, std::uint64_t>& marks) {
  constexpr std::string_view prefix = "mutant.";
  Seed& added = seeds_[seed] = {.scenario = std::move(scenario), .digest = std::move(digest)};
  for (const auto& [mark, hits] : marks) {
    if (mark.starts_with(prefix))
      added.executed.push_back(number_in(mark.substr(prefix.size())).value());
  }
}

PlantResult Survey::examine(const Plant& mutant, const Planted& built, std::uint64_t seeds_max,
                            const Run& run) const {
  const auto start = std::chrono::steady_clock::now();
  // The survey does not count how often the two sides of an expression differ.
  PlantResult result = {.plant = mutant,
                        .form = std::max(built.form, Form::lazy),
                        .counted = built.form != Form::replacement};
  std::vector<std::uint64_t> chosen;
  for (const auto& [number, seed] : seeds_) {
    if (result.counted && std::ranges::count(seed.executed, built.number) == 0) continue;
    if (++result.reached <= seeds_max) chosen.push_back(number);
  }
  std::vector<SeedSeen> outcomes = run(chosen);
  std::ranges::sort(outcomes, {}, &SeedSeen::seed);
  Range& range = result.ranges.emplace_back();
  for (const SeedSeen& outcome : outcomes) {
    const Seed& unmutated = seeds_.at(outcome.seed);
    ++range.seeds;
    ++range.seeds_in[unmutated.scenario];
    ++result.seeds_compared;
    if (outcome.digest != unmutated.digest) ++result.seeds_differed;
    if (outcome.timed_out()) ++result.timeouts;
    if (!outcome.failed || outcome.timed_out()) continue;
    range.seed = outcome.seed;
    range.scenario = unmutated.scenario;
    range.check = outcome.check;
    range.detail = outcome.detail;
    break;
  }
  if (mutant.expected_within == Class::control) {
    result.verdict = range.found() ? Verdict::false_alarm : Verdict::clean;
  } else {
    result.verdict = range.found() ? Verdict::found : Verdict::missed;
  }
  result.seconds = std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
  return result;
}

}  // namespace perdure::sim::exam
