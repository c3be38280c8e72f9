// Runs the seeds of a scenario in the test's own process.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "sim/framework/api/run.h"

namespace perdure::framework {

inline void idle(io::Process& process) { (void)process.fibers.sleep_until(io::never); }

inline sim::Verdict run_one(const Scenario& scenario, std::uint64_t seed, sim::Plan plan = {}) {
  return run_seed(scenario, {.seed = seed, .plan = std::move(plan)});
}

// Empty if seed 1 passes.
inline std::string detail_of(const Scenario& scenario, sim::Plan plan = {}) {
  return run_one(scenario, 1, std::move(plan)).finding.value_or(sim::Finding()).detail;
}

inline std::set<std::string> checks_failed(const Scenario& scenario, std::uint64_t seeds,
                                           const sim::Plan& plan = {}) {
  std::set<std::string> checks;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    if (const auto finding = run_one(scenario, seed, plan).finding) checks.insert(finding->check);
  }
  return checks;
}

}  // namespace perdure::framework
