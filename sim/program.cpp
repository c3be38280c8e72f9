#include "sim/program.h"

#include <algorithm>
#include <utility>

#include "engine/build_info/build_info.h"
#include "sim/framework/cli/command_line.h"
#include "sim/framework/cli/self.h"
#include "sim/perdure/traffic.h"
#include "sim/tools/mutation/exam.h"

namespace perdure::sim {

int program(int argc, char** argv, std::vector<Scenario> own) {
  if (!own.empty() && argc > 0) cli::self().name = argv[0];
  add_scenarios(std::move(own));
  const cli::Program simulator = {
      .description =
          "Test Perdure by deterministic simulation: servers, clients and handlers run in one\n"
          "process, with simulated disk, network, clock and crash faults.",
      .version = "perdure-sim " + std::string(build_info().text),
      .subcommands = {cli::mutate_subcommand(), cli::traffic_subcommand()},
      .examples =
          "  perdure-sim test --help                test your own services, in any language\n"};
  return cli::run_command_line(simulator, {argv + std::min(argc, 1), argv + argc});
}

}  // namespace perdure::sim
