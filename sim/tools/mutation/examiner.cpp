#include "sim/tools/mutation/examiner.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <fstream>

namespace perdure::sim::exam {

namespace {

constexpr std::uint64_t chunk = 10;          // seeds of one scenario, at a time
constexpr std::uint64_t turns = 10;          // of each scenario, when there are several
constexpr std::uint64_t round_most = 100;    // seeds, before they are shared out anew
constexpr std::uint64_t compared_most = 20;  // digests, for a plant that nobody found
constexpr std::uint64_t noise_most = 20;     // then the unplanted program is to blame
constexpr std::uint64_t timeouts_most = 3;   // each costs a minute
constexpr std::array<std::uint64_t, 3> range_starts = {1, 100'001, 200'001};
constexpr std::uint64_t controls_start = 300'000;

}  // namespace

bool SeedSeen::timed_out() const {
  return check == "harness.read-search" || check.starts_with("unknown.");
}

Examiner::Counts Examiner::counts() const {
  std::array<std::uint64_t, 2> both = {};
  std::ifstream(options_.counters, std::ios::binary)
      .read(reinterpret_cast<char*>(both.data()), sizeof both);
  return {.reached = both[0], .mattered = both[1]};
}

void Examiner::reset_counts() const {
  const std::array<std::uint64_t, 2> none = {};
  std::ofstream(options_.counters, std::ios::binary)
      .write(reinterpret_cast<const char*>(none.data()), sizeof none);
}

const SeedSeen& Examiner::unplanted(const std::string& scenario, std::uint64_t seed) {
  const auto known = unplanted_.find({scenario, seed});
  if (known != unplanted_.end()) return known->second;
  auto seen = run_(options_.plain, 0, scenario, seed, seed + 1, 1, false);
  return unplanted_[{scenario, seed}] = seen.empty() ? SeedSeen{.seed = seed} : seen.front();
}

void Examiner::compare(PlantResult& result, const std::string& scenario, const SeedSeen& seen) {
  if (result.seeds_compared >= compared_most || seen.failed) return;
  ++result.seeds_compared;
  if (unplanted(scenario, seen.seed).digest != seen.digest) ++result.seeds_differed;
}

bool Examiner::follow(Search& search, Lead& lead, std::uint64_t seeds) {
  auto& [result, planted, range] = search;
  const std::uint64_t end = std::min(lead.seeds, lead.done + seeds);
  while (lead.done < end && result.noise < noise_most && result.timeouts < timeouts_most) {
    const Counts before = counts();
    const std::uint64_t differed_before = result.seeds_differed;
    auto seen = run_(planted.program, planted.number, lead.scenario, range.from + lead.done,
                     range.from + std::min(lead.done + chunk, end), options_.jobs, true);
    std::ranges::sort(seen, {}, &SeedSeen::seed);
    for (const SeedSeen& one : seen) {
      ++range.seeds;
      ++range.seeds_in[lead.scenario];
      if (one.timed_out()) ++result.timeouts;
      if (!one.failed || one.timed_out()) continue;
      if (unplanted(lead.scenario, one.seed).failed) {
        ++result.noise;
        continue;
      }
      range.seed = one.seed;
      range.scenario = lead.scenario;
      range.check = one.check;
      range.detail = one.detail;
      return true;
    }
    lead.done = seen.empty() ? end : seen.back().seed + 1 - range.from;
    const Counts after = counts();
    const bool reached = after.reached > before.reached;
    if (!planted.counted || (planted.form != Form::pure && reached)) {
      for (const SeedSeen& one : seen) compare(result, lead.scenario, one);
    }
    lead.reached |= reached || !planted.counted;
    lead.mattered |= !planted.counted             ? result.seeds_differed > differed_before
                     : planted.form == Form::pure ? after.mattered > before.mattered
                                                  : reached;
  }
  return false;
}

// So that a bug of clusters does not wait for all seeds of a single server.
bool Examiner::take_turns(Search& search, std::span<Lead> leads) {
  for (std::uint64_t turn = 0; turn < turns; ++turn) {
    for (Lead& lead : leads) {
      if (follow(search, lead, std::max(chunk, (lead.seeds + turns - 1) / turns))) return true;
    }
  }
  return false;
}

// Three quarters go where the mutant changed something.  The rest goes where it only ran, because
// a bug may need a rare state there.
void Examiner::share_out(std::span<Lead> leads, std::uint64_t seeds) {
  const bool any_reached = std::ranges::any_of(leads, &Lead::reached);
  std::vector<Lead*> likely, possible;
  for (Lead& lead : leads) {
    if (lead.mattered) {
      likely.push_back(&lead);
    } else if (lead.reached || !any_reached) {
      possible.push_back(&lead);
    }
  }
  const auto load = [](const Lead* lead) {
    return static_cast<double>(lead->seeds + 1) / static_cast<double>(lead->weight);
  };
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    const bool is_likely = !likely.empty() && (possible.empty() || seed % 4 != 0);
    ++std::ranges::min(is_likely ? likely : possible, {}, load)->seeds;
  }
}

bool Examiner::search_servers(Search& search, std::uint64_t seeds) {
  std::vector<Lead> leads;
  std::uint64_t weights = 0;
  for (const std::string& scenario : options_.scenarios) {
    const auto found = options_.weights.find(scenario);
    const std::uint64_t weight = found == options_.weights.end() ? 1 : found->second;
    leads.push_back({.scenario = scenario, .weight = std::max<std::uint64_t>(weight, 1)});
    weights += leads.back().weight;
  }
  const std::uint64_t total = 2 * seeds;
  std::uint64_t left = total;
  for (Lead& lead : leads) {
    lead.seeds = std::clamp<std::uint64_t>(total * lead.weight / (3 * weights), 1, chunk);
    left -= std::min(left, lead.seeds);
    if (follow(search, lead, lead.seeds)) return true;
  }
  const std::uint64_t round = std::clamp<std::uint64_t>((left + 2) / 3, 1, round_most);
  for (; left > 0; left -= std::min(left, round)) {
    share_out(leads, std::min(left, round));
    for (Lead& lead : leads) {
      if (follow(search, lead, lead.seeds)) return true;
    }
  }
  return false;
}

// Each is made for one danger, so what is rare elsewhere may be met in a few seeds.
bool Examiner::search_files(Search& search, std::uint64_t seeds) {
  const auto share = [seeds](std::size_t files) {
    return std::max<std::uint64_t>(1, seeds / files);
  };
  std::vector<Lead> leads;
  for (const std::string& file : options_.files) {
    Lead lead = {.scenario = file, .seeds = share(options_.files.size())};
    if (follow(search, lead, lead.seeds)) return true;
    if (lead.mattered) leads.push_back(std::move(lead));
  }
  for (Lead& lead : leads) lead.seeds += share(leads.size());
  return take_turns(search, leads);
}

Range Examiner::search(PlantResult& result, const Planted& planted, std::uint64_t from,
                       std::uint64_t seeds) {
  Search search = {.result = result, .planted = planted, .range = {.from = from}};
  std::vector<Lead> named;
  for (const std::string& scenario : result.plant.scenarios) {
    named.push_back({.scenario = scenario, .seeds = seeds});
  }
  if (!options_.only_scenario.empty() && result.plant.id != "canary") {
    named = {{.scenario = options_.only_scenario, .seeds = seeds}};
  }
  if (!named.empty()) {
    (void)take_turns(search, named);
  } else if (result.plant.expected_within == Class::control) {
    (void)search_servers(search, (seeds + 1) / 2);
  } else if (!search_servers(search, seeds)) {
    (void)search_files(search, seeds);
  }
  return search.range;
}

PlantResult Examiner::examine(const Plant& plant, const Planted& planted) {
  const auto start = std::chrono::steady_clock::now();
  PlantResult result = {.plant = plant, .form = planted.form, .counted = planted.counted};
  if (planted.program.empty()) {
    result.verdict = Verdict::unfit;
    result.why = planted.why_not;
    return result;
  }
  reset_counts();
  const bool by_class = options_.only_scenario.empty();
  const std::uint64_t seeds = by_class
                                  ? std::min(options_.seeds_most, seeds_of(plant.expected_within))
                                  : options_.seeds_most;
  const std::size_t ranges =
      by_class && plant.expected_within == Class::easy ? range_starts.size() : 1;
  // Each control other seeds: what nobody reports here was looked at under more weathers.
  const std::uint64_t apart = by_class && plant.expected_within == Class::control
                                  ? controls_start + seeds * controls_++
                                  : 0;
  for (std::size_t i = 0; i < ranges; ++i) {
    result.ranges.push_back(search(result, planted, range_starts[i] + apart, seeds));
  }
  const Counts total = counts();
  result.reached = total.reached;
  result.mattered = total.mattered;
  const bool every = std::ranges::all_of(result.ranges, &Range::found);
  const bool any = std::ranges::any_of(result.ranges, &Range::found);
  if (plant.expected_within == Class::control) {
    result.verdict = any ? Verdict::false_alarm : Verdict::clean;
  } else {
    result.verdict = every ? Verdict::found : Verdict::missed;
  }
  result.seconds = std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
  return result;
}

}  // namespace perdure::sim::exam
