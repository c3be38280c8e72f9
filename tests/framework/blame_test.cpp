// `blame` on a user's scenario.
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <iostream>

#include "engine/base/check.h"
#include "faults/catalogue.h"
#include "tests/framework/seeds.h"

namespace perdure::framework {
namespace {

using namespace std::chrono_literals;

bool is_doomed(io::Process& process) { return process.random.below("doom", 4) == 0; }

Scenario without_faults(std::function<void(Simulation&)> body) {
  Scenario scenario{.name = "late", .description = "Fails late.", .body = std::move(body)};
  for (const faults::Entry& entry : faults::catalogue())
    scenario.without_faults.emplace_back(entry.name);
  return scenario;
}

// A draw at 2 s decides whether an assertion fails at 5 s.
void simulate_late_assertion(Simulation& simulation) {
  simulation.add_node("n1", [](io::Process& process) {
    if (!process.fibers.sleep_until(process.fibers.now() + 2s)) return;
    const bool fails = is_doomed(process);
    if (!process.fibers.sleep_until(process.fibers.now() + 3s)) return;
    CHECK(!fails);
    idle(process);
  });
  simulation.run();
}

[[noreturn]] void blame(std::uint64_t seed) {
  ::dup2(STDERR_FILENO, STDOUT_FILENO);  // A death test matches only stderr.
  std::string program = "simulate", verb = "blame";
  std::string token = "S2-unknown-none-late-" + std::to_string(seed);
  std::array arguments = {program.data(), verb.data(), token.data()};
  const int exit_code =
      run_program(arguments.size(), arguments.data(), {without_faults(simulate_late_assertion)});
  std::cout.flush();
  std::_Exit(exit_code);
}

TEST(BlameDeathTest, DatesAFailedAssertionAndTheDrawThatLedToIt) {
  bool has_found = false;
  const auto draw = [&has_found](Simulation& simulation) {
    simulation.add_node("n1", [&](io::Process& process) {
      has_found = is_doomed(process);
      idle(process);
    });
    simulation.run();
  };
  std::uint64_t doomed_seed = 0;
  while (!has_found) run_one(without_faults(draw), ++doomed_seed);
  EXPECT_EXIT(blame(doomed_seed), testing::ExitedWithCode(0),
              "detected at 5\\.0.*inevitable between (1\\.99|2\\.00)");
}

}  // namespace
}  // namespace perdure::framework
