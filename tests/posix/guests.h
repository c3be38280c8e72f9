// Runs a function as a guest process, in a simulation inside the test's own process.
#pragma once

#include <functional>
#include <string>

#include "sim/posix/posix.h"
#include "tests/framework/seeds.h"

namespace perdure::posix {

struct Outcome {
  Exit exit;
  sim::Verdict verdict;

  sim::Finding finding() const { return verdict.finding.value_or(sim::Finding()); }
};

// On a client, which has a perfect disk. The host "n1" runs `node`.
inline Outcome run_guest(const std::function<int()>& main, std::uint64_t seed = 1,
                         const io::Main& node = framework::idle) {
  Outcome outcome;
  const auto body = [&](framework::Simulation& simulation) {
    simulation.add_node("n1", node);
    simulation.add_client("guest", [&](io::Process& host) { outcome.exit = run(host, main); });
    simulation.run();
  };
  outcome.verdict = framework::run_one({.body = body,
                                        .faults_for = std::chrono::milliseconds(1),
                                        .hang_after = std::chrono::seconds(1)},
                                       seed, {.no_chance = true});
  return outcome;
}

}  // namespace perdure::posix
