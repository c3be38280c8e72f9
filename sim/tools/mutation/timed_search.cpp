#include "sim/tools/mutation/timed_search.h"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <regex>
#include <vector>

#include "engine/base/check.h"
#include "sim/framework/cli/result.h"
#include "sim/framework/system.h"
#include "sim/tools/mutation/examiner.h"
#include "sim/tools/mutation/shell.h"

namespace perdure::sim::exam {
namespace {

constexpr double share_of_sweeps = 0.5;
constexpr std::uint64_t branches_per_seed = 16, seeds_at_a_time = 4;

struct Method {
  std::string scenario;
  bool is_sweep = false;
  double share = 0, used_seconds = 0;
  std::uint64_t next_seed = 1;
};

std::vector<Method> all_methods() {
  const auto procedures = system_under_test().procedures;
  std::vector<Method> methods = {
      {.scenario = std::string(every_server), .share = 1 - share_of_sweeps}};
  for (const std::string_view name : procedures) {
    methods.push_back({.scenario = std::string(name),
                       .is_sweep = true,
                       .share = share_of_sweeps / static_cast<double>(procedures.size())});
  }
  return methods;
}

struct Batch {
  std::vector<cli::SeedResult> results;
  double cpu_seconds = 0;
};

Batch run_batch(const std::filesystem::path& program, std::uint32_t mutant,
                const std::string& arguments, const std::filesystem::path& json) {
  // The last line of `times` has the user and system time of the shell's descendants.
  const Ran ran = run_command(
      fmt::format("{{ PERDURE_PLANT={} {} {} --fail-fast --json {} >/dev/null 2>&1; times; }}",
                  mutant, shell_word(program.string()), arguments, shell_word(json.string())));
  std::smatch times;
  const std::regex last_line(R"((\d+)m([\d.]+)s (\d+)m([\d.]+)s\s*$)");
  CHECK(std::regex_search(ran.output, times, last_line));
  Batch batch{.results = {},
              .cpu_seconds = 60 * (std::stod(times[1]) + std::stod(times[3])) +
                             std::stod(times[2]) + std::stod(times[4])};
  std::ifstream lines(json);
  for (std::string line; std::getline(lines, line);) {
    if (auto result = cli::from_json(line)) batch.results.push_back(std::move(*result));
  }
  std::filesystem::remove(json);
  return batch;
}

std::string run_arguments(const std::string& scenario, std::uint64_t first, std::uint64_t count) {
  return fmt::format("run --rerun-one-in 0 --scenario {} --seed-range {}:{}", shell_word(scenario),
                     first, first + count);
}

std::string take_turn(Method& method) {
  const std::uint64_t seed = method.next_seed;
  method.next_seed += method.is_sweep ? 1 : seeds_at_a_time;
  if (!method.is_sweep) return run_arguments(method.scenario, seed, seeds_at_a_time);
  return fmt::format("sweep --scenario {} --seed-range {}:{} --branches {}", method.scenario, seed,
                     seed + 1, branches_per_seed);
}

}  // namespace

PlantResult search_for(const Plant& mutant, const Planted& built, const TimedSearch& search) {
  PlantResult result = {.plant = mutant, .form = built.form};
  Range& range = result.ranges.emplace_back();
  const std::filesystem::path json = search.folder / (mutant.id + ".jsonl");
  std::vector<Method> methods = all_methods();
  while (!range.found() && result.seconds < search.cpu_seconds) {
    Method& method = *std::ranges::min_element(
        methods, {}, [](const Method& each) { return each.used_seconds / each.share; });
    const Batch batch = run_batch(built.program, built.number, take_turn(method), json);
    method.used_seconds += batch.cpu_seconds;
    result.seconds += batch.cpu_seconds;
    if (batch.results.empty() || result.seconds > search.cpu_seconds) break;
    for (const cli::SeedResult& run : batch.results) {
      ++range.seeds;
      ++range.seeds_in[method.is_sweep ? "branches" : method.scenario];
      if (run.outcome == cli::Outcome::passed || SeedSeen{.check = run.check}.timed_out()) continue;
      const std::string scenario = run.scenario + (run.branch.empty() ? "" : "@" + run.branch);
      // Without the mutant, a branch may have no such step, which is an error of another kind.
      const Batch plain = run_batch(search.plain, 0, run_arguments(scenario, run.seed, 1), json);
      if (plain.results.empty() || plain.results.front().check == run.check) {
        ++result.noise;
        continue;
      }
      range.seed = run.seed;
      range.scenario = scenario;
      range.check = run.check;
      range.detail = run.detail;
      break;
    }
  }
  if (mutant.expected_within == Class::control) {
    result.verdict = range.found() ? Verdict::false_alarm : Verdict::clean;
  } else {
    result.verdict = range.found() ? Verdict::found : Verdict::missed;
  }
  return result;
}

}  // namespace perdure::sim::exam
