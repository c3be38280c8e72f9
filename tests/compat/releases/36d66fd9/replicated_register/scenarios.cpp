// Three nodes, clients that read and write, and the check that the register is linearizable.
#include "scenarios.h"

#include "register.h"
#include "sim/framework/api/history.h"

namespace replicated {
namespace {

using namespace perdure;
using namespace std::chrono_literals;

// What a register on one machine would do.
std::string model(std::string& state, const framework::Call& call) {
  if (call.operation == "get") return state;
  state = call.argument;
  return "ok";
}

void simulate(framework::Simulation& simulation, bool has_failover_bug) {
  const Addresses nodes = {"n1:7000", "n2:7000", "n3:7000"};
  for (const char* name : {"n1", "n2", "n3"}) {
    simulation.add_node(name, [&](io::Process& process) {
      (void)serve(process,
                  {.listen = "0.0.0.0:7000", .nodes = nodes, .has_failover_bug = has_failover_bug});
    });
  }

  framework::History history(simulation);
  const auto read = [&](io::Process& client) {
    const std::size_t id = history.invoke(client, {.operation = "get"});
    const Result<std::string> value = get(client, nodes);
    value ? history.complete(id, *value) : history.discard(id);
    return value.has_value();
  };
  const auto write = [&](io::Process& client, const std::string& value) {
    const std::size_t id = history.invoke(client, {.operation = "put", .argument = value});
    const Result<void> stored = put(client, nodes, value);
    if (stored) history.complete(id, "ok");
    if (!stored && stored.error().code == Code::retry_later) history.discard(id);
  };
  simulation.add_workload([&](io::Process& client, framework::Step step) {
    if (client.random.below("operation", 2) == 0) {
      read(client);
    } else {
      write(client, std::to_string(step.client) + "." + std::to_string(step.number));
    }
  });
  // If the register never recovers, this client does not finish, and the seed fails.
  simulation.add_final_client("reader", [&](io::Process& client) {
    while (!read(client)) (void)client.fibers.sleep_until(client.fibers.now() + 100ms);
  });

  if (simulation.run()) history.check_linearizable("none", model);
}

}  // namespace

framework::Scenario correct_register() {
  return {.name = "correct",
          .description = "The register is linearizable, and recovers when the faults stop.",
          .body = [](framework::Simulation& simulation) { simulate(simulation, false); }};
}

framework::Scenario register_with_failover_bug() {
  return {.name = "failover_bug",
          .description = "The same, but a new leader makes a mistake.",
          .body = [](framework::Simulation& simulation) { simulate(simulation, true); },
          .must_find = "linearizable"};
}

}  // namespace replicated
