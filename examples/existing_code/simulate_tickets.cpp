// Three ticket servers and their clients. No ticket may be issued twice.
#include <set>
#include <string>

#include "programs.h"
#include "sim/posix/posix.h"

using namespace perdure;
using namespace std::chrono_literals;

namespace {

void simulate(framework::Simulation& simulation) {
  simulation.add_node(
      "n1", posix::program(tickets_main, {"tickets", "serve", "7000", "n2:7000", "n3:7000"}));
  simulation.add_node(
      "n2", posix::program(tickets_main, {"tickets", "serve", "7000", "n3:7000", "n1:7000"}));
  simulation.add_node(
      "n3", posix::program(tickets_main, {"tickets", "serve", "7000", "n1:7000", "n2:7000"}));
  simulation.allow_all_faults();

  std::set<std::string> issued;
  const auto record = [&](std::string_view ticket) {
    if (!issued.emplace(ticket).second)
      simulation.fail("unique", "ticket " + std::string(ticket) + " was issued twice");
  };
  const io::Main take = posix::program(
      tickets_main, {"tickets", "take", "3", "n1:7000", "n2:7000", "n3:7000"}, {.on_line = record});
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
      {{.name = "faults", .description = "Tickets are unique under all faults.", .body = simulate},
       {.name = "calm",
        .description = "The same with next to no faults.",
        .body = simulate,
        .faults_for = 1ms}});
}
