#include "sim/posix/posix.h"

#include <fmt/format.h>

#include <utility>

#include "sim/framework/api/run.h"
#include "sim/framework/cli/self.h"
#include "sim/posix/kernel/process.h"

namespace perdure::posix {
namespace {

[[maybe_unused]] const bool is_announced = sim::cli::self().has_guest_processes = true;

}  // namespace

Exit run(io::Process& host, const std::function<int()>& main, const Options& options) {
  framework::Simulation::Run* const current = framework::Simulation::Run::current();
  const bool is_called_in_a_simulation = current != nullptr;
  CHECK(is_called_in_a_simulation);
  sim::refuse_in_guest_process();
  std::string mistake = main ? "" : "posix::run() has no function to run";
  for (const std::string& variable : options.environment) {
    if (!variable.contains('=') || variable.starts_with('='))
      mistake = fmt::format("the environment has {:?}, which is not NAME=value", variable);
  }
  if (const std::string problem = prepare_guests(); !problem.empty())
    mistake = "Perdure::posix cannot run here: " + problem;
  if (mistake.empty()) return Process(*current, host, main, options).run();
  current->misuse(std::move(mistake));
  return {.status = 127};
}

io::Main program(int (*main)(int argc, char** argv), std::vector<std::string> arguments,
                 Options options) {
  return [main, arguments = std::move(arguments), options = std::move(options)](io::Process& host) {
    const auto call_main = [&] {
      auto* const words = new std::vector(arguments);  // They last until the process ends.
      auto* const pointers = new std::vector<char*>();
      for (std::string& word : *words) pointers->push_back(word.data());
      pointers->push_back(nullptr);
      return main(static_cast<int>(words->size()), pointers->data());
    };
    if (main == nullptr || arguments.empty()) {
      return framework::Simulation::Run::current()->misuse(
          "posix::program() needs a function, and the program's name as its first argument");
    }
    (void)run(host, call_main, options);
  };
}

}  // namespace perdure::posix
