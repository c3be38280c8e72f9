// Ticket servers and their clients. No ticket may be issued twice.
#include <set>
#include <string>
#include <vector>

#include "programs.h"
#include "sim/posix/posix.h"

using namespace perdure;
using namespace std::chrono_literals;

namespace {

using Words = std::vector<std::string>;

Words with_addresses(Words command, const Words& nodes, const std::string& left_out = "") {
  for (const std::string& node : nodes) {
    if (node != left_out) command.push_back(node + ":7000");
  }
  return command;
}

void simulate(framework::Simulation& simulation, const Words& nodes) {
  for (const std::string& node : nodes) {
    simulation.add_node(
        node, posix::program(tickets_main,
                             with_addresses({"tickets", "serve", "0.0.0.0:7000"}, nodes, node)));
  }
  simulation.allow_all_faults();

  std::set<std::string> issued;
  const auto record = [&](std::string_view ticket) {
    if (!issued.emplace(ticket).second)
      simulation.fail("unique", "ticket " + std::string(ticket) + " was issued twice");
  };
  const io::Main take = posix::program(
      tickets_main, with_addresses({"tickets", "take", "3"}, nodes), {.on_line = record});
  simulation.add_workload([&](io::Process& client, framework::Step /*step*/) { take(client); },
                          {.clients_max = 2, .operations_max = 12});
  // If the servers never recover, this client does not finish, and the seed fails.
  simulation.add_final_client("last", [&](io::Process& client) {
    for (const std::size_t before = issued.size(); issued.size() == before;) {
      (void)client.fibers.sleep_until(client.fibers.now() + 100ms);
      take(client);
    }
  });
  simulation.run();
}

}  // namespace

int main(int argc, char** argv) {
  return framework::run_program(
      argc, argv,
      {{.name = "cluster",
        .description = "Three nodes under all faults.",
        .body =
            [](framework::Simulation& simulation) { simulate(simulation, {"n1", "n2", "n3"}); }},
       {.name = "single",
        .description = "One node, with next to no faults.",
        .body = [](framework::Simulation& simulation) { simulate(simulation, {"n1"}); },
        .faults_for = 1ms}});
}
