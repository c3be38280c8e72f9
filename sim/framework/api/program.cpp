// The two ways into the command line: from main(), and from a unit test.
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/personality.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <thread>
#include <utility>

#include "faults/catalogue.h"
#include "sim/framework/api/death.h"
#include "sim/framework/api/in_test.h"
#include "sim/framework/api/run.h"
#include "sim/framework/cli/command_line.h"
#include "sim/framework/cli/report.h"
#include "sim/framework/cli/self.h"
#include "sim/framework/trace/story_file.h"

namespace perdure::framework {
namespace {

// Separates the output of the test framework from that of the subcommand.
constexpr std::string_view output_begins = "[ PERDURE  ]\n";

std::vector<Scenario>& own_scenarios() {
  static std::vector<Scenario> all;
  return all;
}

sim::Verdict run_own_scenario(const sim::Config& config) {
  const auto scenario = std::ranges::find(own_scenarios(), config.plan.kind, &Scenario::name);
  CHECK(scenario != own_scenarios().end());
  return run_seed(*scenario, config);
}

Result<void> validate(const Scenario& scenario) {
  const auto invalid = [&scenario](std::string_view why) {
    return fail(Code::invalid, fmt::format("invalid scenario '{}': {}", scenario.name, why));
  };
  constexpr std::string_view allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
  if (scenario.name.empty() || scenario.name.find_first_not_of(allowed) != std::string::npos) {
    return invalid("give it a name of letters, digits and '_'");
  }
  if (scenario.name == "list" || scenario.name == sim::every_server) {
    return invalid("this name is reserved");
  }
  if (std::ranges::count(own_scenarios(), scenario.name, &Scenario::name) > 1) {
    return invalid("two scenarios have this name");
  }
  if (scenario.description.empty()) return invalid("its description is empty");
  if (!scenario.body) return invalid("it has no body");
  if (scenario.faults_for < std::chrono::milliseconds(1) || scenario.finish_within <= Duration()) {
    return invalid("faults_for must be at least 1 ms, and finish_within must be positive");
  }
  if (!host::is_valid_stack_size(scenario.stack_bytes))
    return invalid("stack_bytes must be from 64 KiB to 64 MiB");
  if (scenario.hang_after < std::chrono::milliseconds(200))
    return invalid("hang_after must be at least 200 ms");
  for (const std::string& name : scenario.without_faults) {
    if (faults::find(name) != nullptr) continue;
    std::string known;
    for (const faults::Entry& entry : faults::catalogue()) known.append(" ").append(entry.name);
    return invalid(fmt::format("unknown fault kind '{}'; use one of:{}", name, known));
  }
  return {};
}

// The libraries of a guest process may print or hash the address of a global variable. Returns
// whether the next exec() will change that. A container may forbid it.
bool fix_addresses() {
  constexpr unsigned long query = 0xffffffff;
  const auto current = static_cast<unsigned>(::personality(query));
  return sim::cli::self().has_guest_processes && (current & ADDR_NO_RANDOMIZE) == 0 &&
         ::personality(current | ADDR_NO_RANDOMIZE) >= 0;
}

int run_subcommand(std::vector<Scenario> scenarios, std::vector<std::string> arguments) {
  if (scenarios.empty()) {
    std::cerr << "the program has no scenario; pass at least one to run_program()\n";
    return sim::cli::bad_usage;
  }
  if (fix_addresses()) sim::cli::exec_subcommand(sim::cli::this_executable, arguments);
  CHECK(own_scenarios().empty());  // The registry below points into this vector.
  own_scenarios() = std::move(scenarios);
  std::vector<sim::Scenario> registered;
  for (const Scenario& scenario : own_scenarios()) {
    if (const Result<void> valid = validate(scenario); !valid) {
      std::cerr << valid.error().detail << "\n";
      return sim::cli::bad_usage;
    }
    registered.push_back({.name = scenario.name,
                          .story = scenario.description,
                          .run = run_own_scenario,
                          .must_find = scenario.must_find});
  }
  sim::add_scenarios(std::move(registered));
  sim::cli::self().forks_each_seed = true;
  sim::cli::self().explain_death = find_death;
  return sim::cli::run_command_line(
      {.description =
           "Test a system by deterministic simulation: all of its nodes and clients run in\n"
           "one process, with simulated disk, network, clock and crash faults."},
      std::move(arguments));
}

TestRun run_in_child(const std::vector<std::string>& arguments) {
  const int output = ::memfd_create("output", MFD_CLOEXEC);
  CHECK(output >= 0);
  const pid_t child = ::fork();
  CHECK(child >= 0);
  if (child == 0) {
    ::dup2(output, STDOUT_FILENO);
    ::dup2(output, STDERR_FILENO);
    // With these the child would skip the test, or overwrite the parent's files.
    for (const char* name : {"GTEST_TOTAL_SHARDS", "GTEST_SHARD_INDEX", "GTEST_OUTPUT",
                             "XML_OUTPUT_FILE", "TEST_PREMATURE_EXIT_FILE"}) {
      ::unsetenv(name);
    }
    ::setenv("GTEST_ALSO_RUN_DISABLED_TESTS", "1", 1);
    (void)fix_addresses();
    sim::cli::exec_subcommand(sim::cli::this_executable, arguments);
  }
  int status = 0;
  while (::waitpid(child, &status, 0) < 0) CHECK(errno == EINTR);
  const std::string text =
      sim::trace::read_file(fmt::format("/proc/self/fd/{}", output)).value_or("");
  ::close(output);
  const std::size_t begin = text.find(output_begins);
  if (begin == std::string::npos) {
    return {.exit_code = sim::cli::harness_error,
            .output = "the test did not reach the simulation when it was started again:\n" + text};
  }
  return {.exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : int{sim::cli::harness_error},
          .output = text.substr(begin + output_begins.size())};
}

}  // namespace

int run_program(int argc, char** argv, std::vector<Scenario> scenarios) {
  if (argc > 0) sim::cli::self().name = argv[0];
  return run_subcommand(std::move(scenarios), {argv + std::min(argc, 1), argv + argc});
}

TestRun run_in_test(Scenario scenario, const std::vector<std::string>& options,
                    const std::string& test_argument) {
  sim::cli::self().name = program_invocation_name;
  sim::cli::self().test_argument = test_argument;
  if (auto arguments = sim::cli::arguments_from_environment()) {
    std::cout << output_begins << std::flush;
    const int exit_code = run_subcommand({std::move(scenario)}, std::move(*arguments));
    std::cout.flush();
    std::fflush(nullptr);
    std::_Exit(exit_code);
  }
  std::vector<std::string> arguments = {"run"};
  if (std::ranges::none_of(options,
                           [](const std::string& word) { return word.starts_with("--jobs"); })) {
    arguments.push_back(
        fmt::format("--jobs={}", std::clamp(std::thread::hardware_concurrency(), 1U, 64U)));
  }
  arguments.insert(arguments.end(), options.begin(), options.end());
  return run_in_child(arguments);
}

}  // namespace perdure::framework
