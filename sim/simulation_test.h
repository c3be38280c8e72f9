// Tests your own handlers against a complete server under simulated faults.
//
//     class Transfers final : public sim::SimulationTest {
//       std::vector<sdk::Service> services() override { return {account(), bank()}; }
//       void client(sim::Client& client, std::uint32_t number) override { ... make calls ... }
//       void check(sim::Client& client) override { ... read state, report violations ... }
//     };
//     sim::program(argc, argv, {sim::simulation_test<Transfers>("transfers", "Money is kept.")});
//
//     register ─► clients run ─────────────────► all done ─► power loss, restart ─► check
//                 └─ faults, 40 s ─┘ faults stop
//
// Each seed constructs one SimulationTest. All of its clients are fibers of one thread, so they
// may record what they saw in the test's members without locks.
//
// The simulator also reports a handler that replays differently from its journal
// (journal-mismatch), and a client or check() that never finishes (liveness.stuck).
//
// examples/own_simulation is a complete project. For other topologies, see
// sim/framework/scenario.h.
#pragma once

#include <string_view>
#include <type_traits>

#include "sim/perdure/workloads/rehearsal/rehearsal.h"

namespace perdure::sim {

// Override these inherited functions as well:
//
//     services()               required; called at each start of the host that runs the handlers
//     client(client, number)   required; the work of one client, numbered from 1
//     clients()                the number of clients; 3 by default
//     chaos()                  how long faults are injected; 40 s by default
class SimulationTest : public Rehearsal {
 public:
  // Verifies the final state, and calls client.report() for each violation. It runs without
  // faults, after all clients have finished and the server has restarted.
  virtual void check(Client& client) = 0;

 private:
  void judge(Client& client) final { check(client); }
};

// Makes a scenario for sim::program(). If the test has a deliberate bug, `must_find` names the
// check that has to detect it; the `doctor` subcommand verifies that it does.
template <class Test>
  requires std::is_base_of_v<SimulationTest, Test>
Scenario simulation_test(std::string_view name, std::string_view description,
                         std::string_view must_find = {}) {
  return rehearsal<Test>(name, description, must_find);
}

}  // namespace perdure::sim
